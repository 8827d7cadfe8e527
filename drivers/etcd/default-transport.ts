// Chooses the transport of a run that names none: gRPC if it is installed, unless the endpoint is a proxy that
// passes on only the JSON gateway.
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { serverNameOf } from '../wire/login.js';
import { openSocket, type SocketAddress } from '../wire/open-socket.js';
import { isGrpcInstalled } from './grpc-transport.js';

/** The connection preface of HTTP/2, followed by an empty SETTINGS frame. */
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1');
const probeMsMax = 2000;

export function installedTransport(): 'grpc' | 'gateway' {
  return isGrpcInstalled() ? 'grpc' : 'gateway';
}

/** Resolves with false if the server does not answer. The driver then reports why when it connects. */
export function speaksOnlyHttp1(address: SocketAddress): Promise<boolean> {
  return new Promise((resolve) => {
    const { host, port, secure } = address;
    const end = (isHttp1: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isHttp1);
    };
    const timer = setTimeout(end, probeMsMax, false);
    const socket =
      secure === undefined
        ? openSocket(address, (bytes) => end(bytes.toString('latin1', 0, 7) === 'HTTP/1.'))
        : connectTls({
            host,
            port,
            ca: secure.ca,
            cert: secure.cert,
            key: secure.key,
            ...serverNameOf(host, secure),
            ALPNProtocols: ['h2', 'http/1.1'],
          }).once('secureConnect', () => end((socket as TLSSocket).alpnProtocol !== 'h2'));
    socket.on('error', () => end(false)).once('close', () => end(false));
    if (secure === undefined) socket.write(preface);
  });
}
