/** A Compose project, and those of its services that are wanted. Paths start in the current folder. */
export interface ComposeSelection {
  /** The files, each laid over those before it. By default the nearest one, with its override. */
  readonly files?: readonly string[];
  /** Files that are read in place of `.env`. */
  readonly envFiles?: readonly string[];
  /** The active profiles; by default those of `COMPOSE_PROFILES`. */
  readonly profiles?: readonly string[];
  /** Only these services, and those that they depend on. */
  readonly services?: readonly string[];
  /** Whether init scripts may use this machine's shell, with your rights. */
  readonly allowShell?: boolean;
}
