import { isPlainObject } from "../../../_internal/records.ts";
import { JsonSchemaError } from "../_schema_documents.ts";
import type { Compiled } from "./_program.ts";

/** Compiling costs as much as about this many evaluations, and a schema may be made for one request. */
export const CALLS_BEFORE_COMPILING = 16;
/** Values with so many members and items in all repay the compiling, however few the calls. */
const PARTS_BEFORE_COMPILING = 2_000;

/** The call at which a new schema is compiled. Tests change it, and `Infinity` means never. */
export const threshold = { calls: CALLS_BEFORE_COMPILING };

/** Counts the members and items at every depth, until there are enough. It calls no getter. */
function countParts(value: unknown, enough: number): number {
  const pending = [value];
  let count = 0;
  while (pending.length > 0) {
    const next = pending.pop();
    if (!Array.isArray(next) && !isPlainObject(next)) continue;
    count += Array.isArray(next) ? next.length : Object.keys(next).length;
    if (count >= enough) break;

    const parts = Object.values(Object.getOwnPropertyDescriptors(next));
    pending.push(...parts.map((part) => part.value));
  }
  return count;
}

function decideNothing(): undefined {}

/** Holds a function that decides nothing at first, and is compiled once it has much to do. */
export class WhenHot<Result> {
  /** Decides about a value, or returns `undefined`. */
  decide: Compiled<Result>;

  constructor(compile: () => Compiled<Result> | undefined) {
    let callsLeft = threshold.calls;
    let partsLeft = PARTS_BEFORE_COMPILING;
    this.decide = (value) => {
      if (callsLeft === Infinity) return undefined;
      partsLeft -= countParts(value, partsLeft);
      if (--callsLeft > 0 && partsLeft > 0) return undefined;

      try {
        this.decide = compile() ?? decideNothing;
      } catch (error) {
        if (!(error instanceof JsonSchemaError)) throw error;
        // The evaluation reports a broken reference or pattern when a value needs it.
        this.decide = decideNothing;
      }
      return this.decide(value);
    };
  }
}
