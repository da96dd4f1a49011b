/**
 * Counts how many of a generator's cases we refuse. A generator that accepts any refusal would still
 * pass if we refused everything.
 */
import { IS_SHORT_FORM } from "./seeds.ts";

export class RefusalCounter {
  readonly #subject: string;
  #cases = 0;
  #refused = 0;

  /** @param subject The cases, in the plural, such as "queries on SQLite". */
  constructor(subject: string) {
    this.#subject = subject;
  }

  count({ isRefused }: { isRefused: boolean }): void {
    this.#cases++;
    if (isRefused) this.#refused++;
  }

  /**
   * Prints the refused share, and throws if it is above the recorded one. Only the fixed seeds have a
   * recorded share, so other seeds just print theirs.
   *
   * @param recordedPercent The share that this prints for the fixed seeds. Lower it after a mend.
   */
  check(recordedPercent: number): void {
    if (this.#cases === 0) throw new Error(`No ${this.#subject} were counted`);
    const percent = Math.ceil(1000 * this.#refused / this.#cases) / 10;
    const report = `Refused ${this.#refused} of ${this.#cases} ${this.#subject} (${percent}%)`;

    console.log(report);
    if (IS_SHORT_FORM && percent > recordedPercent) {
      throw new Error(`${report}, which is more than the recorded ${recordedPercent}%`);
    }
  }
}
