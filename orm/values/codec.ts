/**
 * The conversion between stored values and a type of the program's. It never sees null.
 *
 * @category Expressions
 */
export interface Codec<T = unknown, Stored = unknown> {
  /** Converts a value that was read. */
  read(stored: Stored): T;
  /** Converts a value that is written or compared with. */
  write(value: T): Stored;
}
