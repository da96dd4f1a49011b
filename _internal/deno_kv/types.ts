/** `Deno.Kv` by its shape, since its own type exists only on Deno with the `kv` feature. */

/**
 * The part of a `Deno.Kv` that sessions, a `TieredCache` and rate limits use.
 *
 * @category Shared types
 */
export interface DenoKv {
  /** Reads entries from one snapshot. */
  getMany(
    keys: (string | number | Uint8Array)[][],
  ): Promise<{ value: unknown; versionstamp: string | null }[]>;
  /** Begins an atomic write. */
  atomic(): {
    check(check: { key: (string | number | Uint8Array)[]; versionstamp: string | null }): unknown;
    set(
      key: (string | number | Uint8Array)[],
      value: unknown,
      options?: { expireIn?: number },
    ): unknown;
    delete(key: (string | number | Uint8Array)[]): unknown;
    commit(): Promise<{ ok: true; versionstamp: string } | { ok: false }>;
  };
}
