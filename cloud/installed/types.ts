/** The setting by which a host hands an installed program to its driver. */
import type { Program } from "./_find_program.ts";

/** The setting `installed` of the drivers. Without a program, a driver looks for one itself. */
export interface Installation {
  readonly program?: Program;
  /** The name of its service. */
  readonly name?: string;
  /** For PostgreSQL: its port in the container. */
  readonly port?: number;
  /** The ports of this machine that a host leads to it. */
  readonly publishedPorts?: readonly number[];
  /** The image that it stands in for. */
  readonly image?: string;
  /** Whether a mount hides the scripts that the image has for its first start. */
  readonly hidesImageScripts?: boolean;
  /** For PostgreSQL: the words of `POSTGRES_INITDB_ARGS`. */
  readonly initdbArgs?: readonly string[];
  /** For Redis: a mounted `dump.rdb`, which its first start loads. */
  readonly snapshot?: string;
  /** For Redis: whether its image turns `appendonly` on. */
  readonly isAppendOnly?: boolean;
}
