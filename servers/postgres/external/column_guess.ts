// The type of a CSV column, guessed from its cells.
import { SqlError } from "../sql_error.ts";
import { commonType, holds } from "./columns.ts";
import type { Request } from "./source.ts";
import { missingOption, typeOfWritten } from "./written_values.ts";

/** The number of cells from which a missing option is guessed. */
const KEPT_CELLS = 10_000;

export class ColumnGuess {
  readonly #options: Request["options"];
  readonly #first: string[] = [];
  #type: string | undefined;
  /** The error of a number that has two readings, which does not matter in a column of text. */
  #ambiguity: SqlError | undefined;

  constructor(options: Request["options"]) {
    this.#options = options;
  }

  add(cell: string): void {
    if (this.#first.length < KEPT_CELLS) this.#first.push(cell);
    if (this.#type === "text") return;

    try {
      const found = typeOfWritten(cell, this.#options);
      if (this.#type === undefined) this.#type = found;
      else if (!holds(this.#type, found)) this.#type = commonType([this.#type, found], "text");
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      this.#ambiguity ??= error;
    }
  }

  /** The narrowest type that holds all cells, or `undefined` if all are blank. */
  type(): string | undefined {
    if (this.#ambiguity && this.#type !== "text") throw this.#ambiguity;
    return this.#type;
  }

  /** The option, if any, for lack of which the column is text. */
  missingOption(): string | undefined {
    return this.#type === "text" ? missingOption(this.#first, this.#options) : undefined;
  }
}
