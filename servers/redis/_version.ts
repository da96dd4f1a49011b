/** The version of Redis that a server is. */
import { findVersion, REDIS_VERSIONS, versionNumber } from "../common/versions.ts";

/** The version of a server that is given none. */
export const REDIS_VERSION = "7.2.4";

const RDB_VERSIONS: readonly [since: string, rdbVersion: number][] = [
  ["8.8", 14],
  ["8.6", 13],
  ["7.4", 12],
  ["7.2", 11],
];

/** A version of Redis, which decides what commands and options there are. */
export class Version {
  /** In full, as clients are told: `8.8.0`. */
  readonly text: string;
  readonly #number: number;
  readonly #isDefault: boolean;

  /** @param asked One that `versionRule(REDIS_VERSIONS)` allows. */
  constructor(asked?: string | number) {
    this.text = asked === undefined ? REDIS_VERSION : findVersion(REDIS_VERSIONS, asked)!;
    this.#isDefault = asked === undefined;
    this.#number = versionNumber(this.text);
  }

  /** Tells whether it has what came with a version. */
  has(since: string): boolean {
    return this.#number >= versionNumber(since);
  }

  /** The same for the few options that Valkey 8 has too, which a server without a version accepts. */
  accepts(since: string): boolean {
    return this.#isDefault || this.has(since);
  }

  /** The newest format of RDB files and `DUMP` payloads that this version knows. */
  get rdbVersion(): number {
    return RDB_VERSIONS.find(([since]) => this.has(since))![1];
  }
}
