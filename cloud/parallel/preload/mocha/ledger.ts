import { relative } from "node:path";
import type { Listing, Outcome } from "./types.ts";

/** The tests that Mocha's copies have listed, and the results that those have got. */
export class Ledger {
  /** For each file, the most tests that a copy has listed. */
  readonly #listed = new Map<string, number>();
  /** For each file that has run, the number of tests that its copy had listed. */
  readonly #claimed = new Map<string, number>();
  /** The full titles of the tests in the files that have run, by their IDs. */
  readonly #titles = new Map<string, string>();
  readonly #resultCounts = new Map<string, number>();

  get files(): string[] {
    return [...this.#listed.keys()];
  }

  noteListing(listing: Listing): void {
    for (const [file, count] of Object.entries(listing)) {
      this.#listed.set(file, Math.max(count, this.#listed.get(file) ?? 0));
    }
  }

  noteOutcome({ claimed, titles }: Outcome): void {
    for (const [file, count] of Object.entries(claimed)) this.#claimed.set(file, count);
    for (const [id, title] of Object.entries(titles)) this.#titles.set(id, title);
  }

  noteResult(id: string): void {
    this.#resultCounts.set(id, (this.#resultCounts.get(id) ?? 0) + 1);
  }

  /**
   * Returns a sentence for each test that lacks exactly one result.
   *
   * @param hasFailed After a failure Mocha itself may skip tests, or give one a second result.
   */
  findFaults(hasFailed: boolean): string[] {
    const faults: string[] = [];
    for (const [file, listed] of this.#listed) {
      const claimed = this.#claimed.get(file);
      const name = relative(".", file);
      if (claimed === undefined && !hasFailed) faults.push(`No worker ran ${name}`);
      if (claimed !== undefined && claimed < listed) {
        faults.push(
          `${name} has ${listed} tests in one worker, but ${claimed} in the one that ran it`,
        );
      }
    }

    for (const [id, title] of hasFailed ? [] : this.#titles) {
      const count = this.#resultCounts.get(id) ?? 0;
      if (count !== 1) faults.push(`The test "${title}" has ${count} results`);
    }
    return faults;
  }
}
