/** The version of Redis that a server is. */
import { findVersion, REDIS_VERSIONS, versionNumber } from "../../_internal/versions.ts";

/** The version of a server that is given none. */
export const REDIS_VERSION = "7.2.4";

/** A version of Redis, which decides what commands and options there are. */
export class Version {
  /** In full, as clients are told: `8.8.0`. */
  readonly text: string;
  readonly #number: number;

  /** @param asked One that `versionRule(REDIS_VERSIONS)` allows. */
  constructor(asked?: string | number) {
    this.text = asked === undefined ? REDIS_VERSION : findVersion(REDIS_VERSIONS, asked)!;
    this.#number = versionNumber(this.text);
  }

  /** Tells whether it has what came with a version. */
  has(since: string): boolean {
    return this.#number >= versionNumber(since);
  }
}
