/** Cells that keep the database's own text, so that no digit is lost, and know what it stands for. */

export class TypedText {
  constructor(readonly type: "json" | "number" | "time", readonly text: string) {}

  toString(): string {
    return this.text;
  }
}

/** Marks the text of a JSON value. */
export function jsonCell(text: string): unknown {
  return new TypedText("json", text);
}

/** Marks the text of a number. JSON has no `NaN` or `Infinity`, so those stay texts. */
export function numberCell(text: string): unknown {
  return /^-?\d/.test(text) ? new TypedText("number", text) : text;
}

/** Marks the text of a date, or of a timestamp without a zone. */
export function timeCell(text: string): unknown {
  return new TypedText("time", text);
}

/** Returns a cell as the text of a file. Bytes become hexadecimal digits. */
export function fileTextOf(cell: unknown): string {
  return cell instanceof Uint8Array ? cell.toHex() : String(cell);
}
