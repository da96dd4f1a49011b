import { DriverService } from "../../drivers/driver_service.ts";
import type { Settings } from "../../stack/definition.ts";
import { resolveSettings } from "../../stack/resolve_settings.ts";
import type { ConsolePage, Endpoint, Service } from "../../stack/service.ts";
import type { ClusterImage } from "../../../servers/postgres/internal.ts";
import { loginOf, POSTGRES, type PostgresSettings } from "./definition.ts";
import { driver } from "./driver.ts";
import { EngineView, sqlPage } from "./page.ts";
import type { PostgresServer } from "./_server.ts";
import { snapshotsView } from "./_snapshots_view.ts";
// The driver fetches this on demand, but a stack must work from Deno's cache alone.
import type {} from "./init_scripts.ts";
import { hidePasswords } from "../../console/hide_passwords.ts";

/** Options of {@linkcode sqlService}. */
export interface SqlServiceOptions extends PostgresSettings {
  /** Port that must be free; without it 5432, or the next free one. 0 for any. */
  port?: number;
  /** Databases that are created at each start if they are missing. */
  databases?: readonly string[];
  /** SQL files, or folders of them, that run at the first start in the first of `databases`. */
  init?: readonly string[];
}

/**
 * A service that runs the PostgreSQL-compatible engine in the folder `sql` of the data folder, and as a
 * page of the console. The superuser has the stack's password. In a stack without one it has that of the
 * options, and the engine listens on 127.0.0.1 only.
 */
export function sqlService(options: SqlServiceOptions = {}): Service {
  return new SqlService(driver, resolveSettings(POSTGRES, options as Settings));
}

class SqlService extends DriverService<PostgresSettings, ClusterImage, PostgresServer> {
  readonly page: ConsolePage = sqlPage(
    (database) => this.#viewOf(database),
    () => this.server?.open?.door.activity,
    snapshotsView(this),
  );

  protected override endpointsOf(server: PostgresServer, database?: string): Endpoint[] {
    const site = this.site(server.isLocal ? "127.0.0.1" : undefined);
    return POSTGRES.endpoints({
      ...site,
      settings: { ...server.settings, ...database && { database } },
    });
  }

  #viewOf(chosen: string | undefined): EngineView | undefined {
    const { server } = this;
    if (server?.open === undefined) return undefined;

    const { user, database: main } = loginOf(server.settings);
    const database = chosen ?? main;
    const { command } = this.endpointsOf(server, database)[0]!;
    return new EngineView(server.open.engine, database, hidePasswords(command!), user);
  }
}
