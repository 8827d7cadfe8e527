// The controls that inject faults into a live run: one button per kind of fault, and a text field for anything
// else that `--fault` accepts.
import { element } from './dom.js';
import type { FaultChoices } from './page-run.js';

const durations = ['1s', '2s', '5s', '15s', '30s'];

export class FaultControls {
  readonly element = element('div', { className: 'faults', role: 'group', 'aria-label': 'Faults' });
  readonly #send: (text: string) => void;
  #shown = '';

  constructor(send: (text: string) => void) {
    this.#send = send;
  }

  /** Hides the controls if there are no choices. The user's selection survives updates. */
  update(choices: FaultChoices | undefined): void {
    this.element.hidden = choices === undefined || choices.kinds.length === 0;
    const text = JSON.stringify(choices);
    if (choices === undefined || text === this.#shown) return;
    this.#shown = text;
    const target = selectOf('Target', choices.targets, choices.targets[0]);
    const duration = selectOf('Duration', durations, '2s');
    const filled = (template: string): string =>
      template.replace('{target}', target.value).replace('{duration}', duration.value);
    const placeholder = filled(choices.kinds[0]?.template ?? '');
    const field = element('input', {
      placeholder,
      size: 24,
      'aria-label': 'Fault: kind, target and duration',
    });
    const buttons = choices.kinds.map(({ kind, template }) => {
      const onclick = (): void => {
        // The field shows what the button sent, so that the user can vary it.
        field.value = filled(template);
        this.#send(field.value);
      };
      return element('button', { onclick }, kind);
    });
    const form = element('form', {}, field, element('button', {}, 'Inject fault'));
    form.onsubmit = (event) => {
      event.preventDefault();
      this.#send(field.value.trim() || placeholder);
    };
    this.element.replaceChildren(...buttons, target, 'for', duration, form);
  }
}

function selectOf(name: string, values: readonly string[], chosen: string | undefined): HTMLSelectElement {
  const options = values.map((value) => element('option', { selected: value === chosen }, value));
  return element('select', { 'aria-label': name }, ...options);
}
