import type { AnalyzerContext } from "../analyzer/context.ts";
import type { SqlErrorFields } from "../sql_error.ts";
import type { Client } from "../state/client.ts";
import type { DatabaseState } from "../state/database_state.ts";
import type { OpenObjects } from "./objects.ts";

/** The session as the readers of files and attached data need it. It converts values like a cast. */
export interface ExternalContext extends AnalyzerContext {
  readonly database: AnalyzerContext["database"] & Pick<DatabaseState, "config"> & {
    readonly cluster: { readonly sources: ReadonlyMap<string, OpenObjects> };
  };
  readonly client: Pick<Client, "conceal">;
  notice(severity: string, code: string, message: string, fields?: SqlErrorFields): void;
  /** Fails if the statement cannot have this much more memory. */
  checkMemory(bytes: number): void;
}
