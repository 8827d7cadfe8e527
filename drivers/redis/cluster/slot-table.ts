// Maps each hash slot to its owner. A table of all slots does not fit in the CPU cache, so lookups first try
// a small table with one entry per block of slots. That entry is set if the whole block has one owner, which
// is usual because nodes own long ranges.
import { slotCount } from './key-slot.js';

const blockBits = 7;

export class SlotTable<Owner> {
  readonly #bySlot = Array.from({ length: slotCount }, (): Owner | undefined => undefined);
  /** An entry is undefined if the lookup must fall back to `#bySlot`. */
  readonly #byBlock = Array.from({ length: slotCount >> blockBits }, (): Owner | undefined => undefined);

  at(slot: number): Owner | undefined {
    return this.#byBlock[slot >> blockBits] ?? this.#bySlot[slot];
  }

  /** Assigns the slots from `first` to `last`, inclusive, to `owner`. */
  set(first: number, last: number, owner: Owner | undefined): void {
    this.#bySlot.fill(owner, first, last + 1);
    const firstWhole = (first + (1 << blockBits) - 1) >> blockBits;
    this.#byBlock.fill(undefined, first >> blockBits, (last >> blockBits) + 1);
    this.#byBlock.fill(owner, firstWhole, (last + 1) >> blockBits);
  }

  /** Maps each owner to its lowest slot, in slot order. */
  firstSlots(): Map<Owner, number> {
    const slots = new Map<Owner, number>();
    for (const [slot, owner] of this.#bySlot.entries())
      if (owner !== undefined && !slots.has(owner)) slots.set(owner, slot);
    return slots;
  }
}
