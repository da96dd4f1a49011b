/**
 * One migration, as it is kept in two files.
 *
 * @category Migrations
 */
export interface Migration {
  /** Its name, which starts with its number: `0001_users`. */
  readonly name: string;
  /** The statements that apply it. */
  readonly up: string;
  /** The statements that revert it. @default {it cannot be reverted} */
  readonly down?: string;
}
