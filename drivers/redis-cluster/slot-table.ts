// The owner of each slot. A table of all slots is too large to stay in the processor's caches, and owners mostly have long
// ranges. So a small table answers for each block of slots that has one owner.
import { slotCount } from './key-slot.js';

const blockBits = 7;

export class SlotTable<Owner> {
  readonly #bySlot = Array.from({ length: slotCount }, (): Owner | undefined => undefined);
  /** Undefined where `#bySlot` must be asked. */
  readonly #byBlock = Array.from({ length: slotCount >> blockBits }, (): Owner | undefined => undefined);

  at(slot: number): Owner | undefined {
    return this.#byBlock[slot >> blockBits] ?? this.#bySlot[slot];
  }

  /** Gives the slots from `first` to `last`, both included, to `owner`. */
  set(first: number, last: number, owner: Owner | undefined): void {
    this.#bySlot.fill(owner, first, last + 1);
    const firstWhole = (first + (1 << blockBits) - 1) >> blockBits;
    this.#byBlock.fill(undefined, first >> blockBits, (last >> blockBits) + 1);
    this.#byBlock.fill(owner, firstWhole, (last + 1) >> blockBits);
  }

  /** Each owner with its lowest slot, in the order of these. */
  firstSlots(): Map<Owner, number> {
    const slots = new Map<Owner, number>();
    for (const [slot, owner] of this.#bySlot.entries())
      if (owner !== undefined && !slots.has(owner)) slots.set(owner, slot);
    return slots;
  }
}
