/** The first start of an installed PostgreSQL: `initdb`, the databases, the init scripts and the migrations. */
import { Buffer } from "node:buffer";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { NodeStream } from "../../_internal/net/byte_stream.ts";
import { isWindows } from "../../_internal/platform.ts";
import { DEFAULT_PREPARED_TRANSACTIONS } from "../../servers/common/postgres_settings.ts";
import { quote, quoteText } from "../../orm/internal.ts";
import {
  type PostgresConnection,
  PostgresError,
  type ServerSocket,
} from "../../orm/postgres/mod.ts";
import { HOSTNAME } from "../drivers/control.ts";
import type { DriverContext } from "../drivers/driver.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { declaredNamesOf, isTrusting } from "../services/postgres/declared_names.ts";
import {
  DEFAULT_NAME,
  loginOf,
  type PostgresSettings,
  superuserOf,
} from "../services/postgres/definition.ts";
import {
  asUser,
  type InitTarget,
  isOrmFolder,
  migrate,
  migrateWithOrm,
  runInitScriptsOn,
  type ScriptSession,
  type ServerFiles,
  StatementError,
} from "../services/postgres/internal.ts";
import type { Copy, DataFolders, InstalledSettings } from "./_data_folders.ts";
import { majorOf } from "./_find_program.ts";
import { confineStandIn } from "./_icu_stand_in.ts";
import { listInitScripts } from "./_image_extensions.ts";
import { initdb } from "./_initdb.ts";
import { LinkFilter } from "./_link_filter.ts";
import { admitGuardedLinks, guardVariables } from "./_link_guard.ts";
import { confineLinks, type LinkRules } from "./_link_ports.ts";
import { explainFailedLink } from "./_link_warnings.ts";
import {
  FIRST_RULES,
  fixedSettingsOf,
  LOGIN_FILE,
  sortSettings,
  writeCertificate,
} from "./_postgres_files.ts";
import { Postmaster } from "./_postmaster.ts";
import { offerFolders } from "./_readable_folders.ts";
import { linkRulesOf } from "./_run_ports.ts";
import { redirectStoredLinks } from "./_stored_links.ts";
import { keepAsTemplate } from "./_unknown_names.ts";

/** The settings of the driver. `migrations` and `prepare` are `true` if a function will use the server's port. */
export type InstalledPostgresSettings = PostgresSettings & Pick<InstalledSettings, "installed"> & {
  readonly migrations?: string | true;
  readonly prepare?: true;
};

export type PostgresContext = DriverContext<InstalledPostgresSettings, Copy>;

const CONFIG_FILE = "postgresql.conf";
const SERVER_FILES = [CONFIG_FILE, "postgresql.auto.conf", LOGIN_FILE];
const FIRST_WITH_SCRAM = 14;
/** Without these settings, the server would let in clients that it is meant to refuse. */
const GUARD = /^(?:hba_file|config_file|ssl)=/;

function loginRulesOf(context: PostgresContext, major: number): string {
  const { hba, settings } = context.settings;
  const isMd5 = major < FIRST_WITH_SCRAM || settings?.["password_encryption"] === "md5";
  const method = isTrusting(context) ? "trust" : isMd5 ? "md5" : "scram-sha-256";
  return `${FIRST_RULES}\n${hba ?? `host all all all ${method}`}\n`;
}

async function runQuery(connection: PostgresConnection, sql: string, data?: string): Promise<void> {
  if (data === undefined) return void await connection.script(sql);
  const { writable, rowCount } = connection.copyIn(sql);
  await new Blob([data]).stream().pipeTo(writable);
  await rowCount;
}

async function startForScripts(
  folders: DataFolders,
  context: PostgresContext,
  folder: string,
): Promise<Postmaster> {
  const variables = await guardVariables(folders.program, context);
  const postmaster = await Postmaster.start(folders, context.settings, folder, variables);
  postmaster.child.onOutput = (text) => {
    for (const line of text.split("\n")) explainFailedLink(line, postmaster, context);
  };
  return postmaster;
}

/** The server that runs only for the scripts, as in the image. */
class SetUpServer implements InitTarget, AsyncDisposable {
  /** The trusted way asks for no password, but `psql` tells by it that it is beside the server. */
  readonly secret: string = crypto.randomUUID();
  readonly #folders: DataFolders;
  readonly #context: PostgresContext;
  postmaster: Postmaster;

  constructor(folders: DataFolders, context: PostgresContext, postmaster: Postmaster) {
    this.#folders = folders;
    this.#context = context;
    this.postmaster = postmaster;
  }

  get #linkRules(): LinkRules {
    return linkRulesOf(this.#folders.workspace, this.postmaster, this.#context);
  }

  connect(): ServerSocket {
    const stream = new NodeStream(this.postmaster.dial(true));
    const filter = new LinkFilter(this.#linkRules, false);
    return {
      read: (buffer) => stream.read(buffer),
      async write(bytes) {
        const messages = filter.take(Buffer.from(bytes));
        if (messages.length > 0) await stream.write(messages);
        return bytes.length;
      },
      close: () => stream.close(),
    };
  }

  session({ database }: { database: string }): ScriptSession {
    const connecting = this.postmaster.connectTo(database);
    return {
      query: (sql, _parameters, options) =>
        connecting.then((connection) =>
          runQuery(connection, confineLinks(sql, this.#linkRules), options?.copyData)
        )
          .catch((error) => {
            throw error instanceof PostgresError ? new StatementError(error.fields) : error;
          }),
      [Symbol.asyncDispose]: () => connecting.then((connection) => connection.close(), () => {}),
    };
  }

  sortNames(names: readonly string[]): string[] {
    return names.toSorted((a, b) => a.localeCompare(b, "en"));
  }

  readFiles(): ServerFiles {
    const read = (name: string) => readFileSync(join(this.postmaster.folder, name), "utf8");
    return Object.fromEntries(SERVER_FILES.map((name) => [name, read(name)]));
  }

  applyFiles(before: ServerFiles, after: ServerFiles): void {
    for (const name of SERVER_FILES.filter((name) => after[name] !== before[name])) {
      const text = name === LOGIN_FILE ? `${FIRST_RULES}\n${after[name]}` : after[name]!;
      this.#folders.workspace.writeFile(join(this.postmaster.folder, name), text);
    }
  }

  async reload(): Promise<void> {
    await redirectStoredLinks(this.postmaster, this.#context);
    await this.postmaster.stop("fast");
    this.postmaster = await startForScripts(this.#folders, this.#context, this.postmaster.folder);

    // A fork begins with a backup, which needs more than the minimal log.
    await using admin = await this.postmaster.administer();
    const { rows } = await admin.query<{ wal_level: string }>("SHOW wal_level");
    if (rows[0]!.wal_level === "minimal") {
      await admin.script("ALTER SYSTEM SET wal_level = replica");
    }
  }

  serveShell(): ReturnType<InitTarget["serveShell"]> {
    const { folder, port } = this.postmaster;
    const host = isWindows() ? HOSTNAME : folder;
    return Promise.resolve({ host, port, [Symbol.asyncDispose]: () => Promise.resolve() });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.postmaster.stop("fast");
  }
}

async function createDatabases(
  postmaster: Postmaster,
  names: ReadonlySet<string>,
  owner: string,
): Promise<void> {
  if (names.size === 0) return;
  await using admin = await postmaster.administer();
  for (const name of names) {
    await admin.script(`CREATE DATABASE ${quote(name)} OWNER ${quote(owner)}`);
  }
}

/** Returns the lines of `postgresql.conf` that the project's own settings override. */
function defaultsOf({ timeZone = "UTC", installed }: InstalledPostgresSettings): string {
  // `initdb` takes an unknown zone for UTC, and the server refuses it.
  const zone = `timezone = ${quoteText(timeZone)}\n`;
  if (installed?.image !== undefined) return zone;
  return `${zone}max_prepared_transactions = ${DEFAULT_PREPARED_TRANSACTIONS}\n`;
}

function warnOfDropped(settings: PostgresSettings, warn: PostgresContext["warn"]): void {
  const { dropped } = sortSettings(settings);
  const guard = dropped.find((setting) => GUARD.test(setting));
  if (guard !== undefined) {
    throw new TestServiceError(
      "unsupported",
      `${guard} is not supported with --real; leave it out, or give it in a Compose file`,
    );
  }
  if (dropped.length > 0) warn(`these settings have no effect with --real: ${dropped.join(", ")}`);
}

/** Names the settings that init scripts have stored, and that the server's arguments override. */
async function warnOfOverridden(
  postmaster: Postmaster,
  { settings, warn }: PostgresContext,
): Promise<void> {
  await using admin = await postmaster.administer();
  const { rows } = await admin.query<{ name: string; setting: string }>(
    "SELECT name, setting FROM pg_file_settings WHERE lower(name) = ANY($1) ORDER BY seqno",
    [Object.keys(fixedSettingsOf(settings))],
  );
  const stored = Object.fromEntries(rows.map(({ name, setting }) => [name, setting]));
  warnOfDropped({ ...settings, settings: stored }, warn);
}

/** Returns a new data folder, whose server has shut down. */
export async function runFirstStart(
  folders: DataFolders,
  context: PostgresContext,
): Promise<string> {
  const { workspace, program } = folders;
  const { settings, stack, warn } = context;
  warnOfDropped(settings, warn);

  const { folder, replacedLocale } = await initdb(folders, settings, warn);
  workspace.writeFile(join(folder, LOGIN_FILE), loginRulesOf(context, majorOf(program)));
  writeCertificate(workspace, settings, folder);
  appendFileSync(join(folder, CONFIG_FILE), defaultsOf(settings));

  const { migrations, init = [], readableFolders = [] } = settings;
  const { database } = loginOf(settings);
  const databases = new Set([database, ...settings.databases ?? []]);
  databases.delete(DEFAULT_NAME);
  const initScripts = listInitScripts(workspace, settings);
  const hasScripts = initScripts.length + init.length > 0;
  const isFilled = hasScripts || typeof migrations === "string";

  await using server = new SetUpServer(
    folders,
    context,
    await startForScripts(folders, context, folder),
  );
  await server.postmaster.createAdmin();
  await admitGuardedLinks(server.postmaster);
  if (replacedLocale !== undefined) await confineStandIn(server.postmaster, replacedLocale);
  const extensionLine = await offerFolders(workspace, server.postmaster, readableFolders, warn);
  if (extensionLine !== undefined) {
    appendFileSync(join(folder, CONFIG_FILE), extensionLine);
    await server.reload();
  }

  await createDatabases(server.postmaster, databases, superuserOf(settings));
  if (hasScripts) {
    const print = (line: string) => stack?.log(`postgres: ${line}`);
    await runInitScriptsOn(server, { ...settings, initScripts }, { print, warn })
      .catch(({ message }) => {
        throw new TestServiceError("migration_failed", `Cannot run the init script ${message}`);
      });
    await warnOfOverridden(server.postmaster, context);
  }
  if (typeof migrations === "string") {
    if (isOrmFolder(migrations)) await migrateWithOrm(server, settings, migrations);
    else await migrate(asUser(server, settings), database, migrations);
  }
  if (isFilled) await redirectStoredLinks(server.postmaster, context);

  const isDone = migrations !== true && !settings.prepare;
  if (isFilled && isDone && declaredNamesOf(context)) await keepAsTemplate(server.postmaster);
  return folder;
}
