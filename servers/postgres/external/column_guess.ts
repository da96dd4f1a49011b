// The type of a CSV column, guessed from its cells.
import { SqlError } from "../sql_error.ts";
import { commonType, holds } from "./columns.ts";
import type { Request } from "./source.ts";
import { allowsInference, missingOption, READINGS, typeOfWritten } from "./written_values.ts";

/** The number of cells from which a missing option is guessed. */
const KEPT_CELLS = 10_000;

export class ColumnGuess {
  readonly options: Request["options"];
  readonly #first: string[] = [];
  #type: string | undefined;
  /** The error of a number that has two readings, which does not matter in a column of text. */
  #ambiguity: SqlError | undefined;

  constructor(options: Request["options"]) {
    this.options = options;
  }

  add(cell: string): void {
    if (this.#first.length < KEPT_CELLS) this.#first.push(cell);
    if (this.#type === "text") return;

    try {
      const found = typeOfWritten(cell, this.options);
      if (this.#type === undefined) this.#type = found;
      else if (!holds(this.#type, found)) this.#type = commonType([this.#type, found], "text");
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      this.#ambiguity ??= error;
    }
  }

  /** Whether the cells so far have no common type but text, or have two readings. */
  get isUnread(): boolean {
    return this.#type === "text" || this.#ambiguity !== undefined;
  }

  /** The narrowest type that holds all cells, or `undefined` if all are blank. */
  type(): string | undefined {
    if (this.#ambiguity && this.#type !== "text") throw this.#ambiguity;
    return this.#type;
  }

  /** The option, if any, for lack of which the column is text. */
  missingOption(): string | undefined {
    return this.#type === "text" ? missingOption(this.#first, this.options) : undefined;
  }
}

/** Returns the guess with the only decimal mark or order of dates that fits all cells, if just one does. */
export function inferReading(
  cells: Iterable<string>,
  options: Request["options"],
): ColumnGuess | undefined {
  let fitting = READINGS.filter(([name]) => !options[name])
    .map(([name, value]) => new ColumnGuess({ ...options, [name]: value }));
  for (const cell of cells) {
    for (const guess of fitting) guess.add(cell);
    fitting = fitting.filter((guess) =>
      !guess.isUnread && allowsInference(cell.trim(), guess.options)
    );
    if (fitting.length === 0) break;
  }
  return fitting.length === 1 ? fitting[0] : undefined;
}
