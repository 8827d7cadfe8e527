// Formats a configuration as YAML. This module is imported lazily, because the yaml package is large.
import { Document, isCollection, isSeq, visit } from 'yaml';
import type { BenchConfigInput } from '../../config/schema.js';

/** Prints one key or operation per line. Every string is passed through `shown`, for example to redact it. */
export function configurationText(config: BenchConfigInput, shown = (text: string) => text): string {
  const document = new Document(config);
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === 'string') node.value = shown(node.value);
    },
  });
  visit(document, {
    Collection(_key, node, path) {
      const depth = path.filter(isCollection).length;
      const isList = depth === 1 && isSeq(node) && node.items.every(isCollection);
      if (depth > 0 && !isList) node.flow = true;
      return node.flow ? visit.SKIP : undefined;
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true });
}
