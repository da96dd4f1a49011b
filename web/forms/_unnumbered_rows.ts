/** Finds where the rows of `lines[][qty]` begin, which only the order of the fields tells. */
import { BOOLEANS } from "./_scalars.ts";
import { has, type Shape, takesBoolean } from "../validation/input_shape.ts";

/** A field of a row. */
export interface RowField {
  /** The name as it was sent. */
  readonly name: string;
  /** The keys after the row's `[]`. */
  readonly keys: readonly string[];
  /** Absent for a marker: the hidden field that names a control, and comes before it. */
  readonly value: string | File | undefined;
  readonly shape: Shape;
}

interface Row {
  /** The controls that have sent a value. */
  readonly sent: Set<string>;
  /** The controls that a marker has named. */
  readonly marked: Set<string>;
  last: RowField;
}

/** All fields of a list within a row count as one control. */
function controlOf({ keys }: RowField): string {
  return keys.slice(0, keys.includes("") ? keys.indexOf("") : undefined).join("][");
}

function namesOf(row: Row, field: RowField): Set<string> {
  return field.value === undefined ? row.marked : row.sent;
}

function overridesHiddenFalse(field: RowField, previous: RowField): boolean {
  return BOOLEANS.get(previous.value) === false && BOOLEANS.get(field.value) === true &&
    takesBoolean(field.shape());
}

export class UnnumberedRows {
  readonly #rows: Row[] = [];
  /** A checkbox that was taken to override a hidden `false`. */
  #override: RowField | undefined;

  /** Adds a field and returns its row's index. A name that the last row has begins the next one. */
  add(field: RowField): number {
    let row = this.#rows.at(-1);
    if (row === undefined || !this.#continues(row, field)) {
      row = { sent: new Set(), marked: new Set(), last: field };
      this.#rows.push(row);
    }
    namesOf(row, field).add(controlOf(field));
    row.last = field;
    return this.#rows.length - 1;
  }

  /** Returns the name of a field that could as well belong to another row, if there is one. */
  ambiguousName(): string | undefined {
    const final = this.#rows.at(-1)!;

    // In rows with one control, `false` and `true` could also be two rows.
    if (this.#override && this.#rows.every(({ sent }) => sent.size < 2)) return this.#override.name;

    // The field at a row's end could be a checkbox at the start of the next, unless the final row has it.
    const isPlaced = ({ last, marked }: Row) => {
      const control = controlOf(last);
      return namesOf(final, last).has(control) ||
        (marked.has(control) && final.marked.has(control));
    };
    return this.#rows.find((row) => !isPlaced(row))?.last.name;
  }

  #continues(row: Row, field: RowField): boolean {
    const control = controlOf(field);
    if (!namesOf(row, field).has(control)) return true;
    if (control !== controlOf(row.last)) return false;
    if (field.keys.includes("") || has(field.shape(), "array")) return true;
    if (!overridesHiddenFalse(field, row.last)) return false;

    this.#override = field;
    return true;
  }
}
