import type { CommandDatabase } from "../commands/context.ts";
import type { ReplicationContext } from "../replication/context.ts";
import type { DatabaseState } from "../state/database_state.ts";
import type { CallContext } from "../types/mod.ts";
import type { Duplex } from "node:stream";

/** The session as the system catalogs and functions need it. They also show and signal other sessions. */
export interface SystemContext extends ReplicationContext {
  readonly database: { readonly cluster: SystemCluster } & CommandDatabase;
  readonly objectNames: NonNullable<CallContext["objectNames"]>;
  /** The id of the transaction, if one is open. */
  readonly transactionId: number | undefined;
  /** The start of the session. */
  readonly startMicros: number;
  /** The connections of `dblink`, which end with the session. */
  links: Disposable | undefined;
  /** Cancels the statement that is running. */
  cancel(): void;
  /** Ends the session. */
  close(): void;
}

/** The facts that `dblink` needs about a container that the engine stands in for. */
export interface LinkContainer {
  /** The default port, at which a loopback address means the engine itself. */
  readonly port: number;
  /** The default user, which libpq takes from the operating system. */
  readonly user: string;
}

interface SystemCluster {
  /** When the engine was opened. */
  readonly startMicros: number;
  /** When `pg_stat_reset_shared()` was last called for each target. */
  readonly resetMicros: Map<string, number>;
  /** The `system_identifier` of `pg_control_system()`. */
  readonly identifier: number;
  readonly databases: ReadonlyMap<
    string,
    Pick<DatabaseState, "locks" | "counts" | "preparedTransactions"> & { connect(): SystemContext }
  >;
  /** The stored settings as of the last reload. */
  settings: ReadonlyMap<string, string>;
  readonly openLink: ((needsPassword: boolean) => Duplex) | undefined;
  readonly linkContainer: LinkContainer | undefined;
  backends(): SystemContext[];
}
