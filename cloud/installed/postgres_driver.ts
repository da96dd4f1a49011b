/** The driver of an installed PostgreSQL. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { messageOf } from "../../_internal/message_of.ts";
import type { Driver, Server } from "../drivers/driver.ts";
import { SERVER_PORT_VARIABLE } from "../drivers/installed.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import { declaredNamesOf } from "../services/postgres/declared_names.ts";
import { agreeOnTls, PostgresSession, type SessionHost } from "../services/postgres/internal.ts";
import { finishRecovery, writeBaseBackup } from "./_base_backup.ts";
import { type Copy, DataFolders } from "./_data_folders.ts";
import {
  type InstalledPostgresSettings,
  type PostgresContext,
  runFirstStart,
} from "./_first_start.ts";
import { explainFullDisk, sizeBytesOf } from "./_full_disk.ts";
import { withImageLibrary } from "./_image_extensions.ts";
import { LinkFilter } from "./_link_filter.ts";
import { guardVariables } from "./_link_guard.ts";
import { explainFailedLink, warnOfTakenPort } from "./_link_warnings.ts";
import { writeCertificate } from "./_postgres_files.ts";
import { PostgresRelay } from "./_postgres_relay.ts";
import { Postmaster } from "./_postmaster.ts";
import { linkRulesOf, markPorts } from "./_run_ports.ts";
import { redirectStoredLinks } from "./_stored_links.ts";
import { keepAsTemplate, UnknownNames } from "./_unknown_names.ts";
import { watch } from "./_watch.ts";
import { removeFolder } from "./_workspace.ts";

function failToCopy(cause: unknown): never {
  throw new Error(`Cannot copy the installed PostgreSQL: ${messageOf(cause)}`, { cause });
}

/** An installed server with its clients. A reset replaces its process behind the same door. */
class InstalledPostgres implements Server<Copy>, SessionHost {
  readonly whyNoClock = "an installed PostgreSQL follows this machine's clock";
  readonly whyNoCheckpoint = "an installed server is too slow to copy before each file";
  readonly sessions = new Set<PostgresSession>();
  isReadOnly = false;
  readonly #context: PostgresContext;
  readonly #folders: DataFolders;
  #relay!: PostgresRelay;
  #marks: Disposable | undefined;
  #needsTemplate = false;
  /** Present once a client has used a link. */
  #portCheck: Promise<void> | undefined;

  constructor(context: PostgresContext, folders: DataFolders) {
    this.#context = context;
    this.#folders = folders;
  }

  async start(): Promise<void> {
    const { settings, data, folder: hostFolder } = this.#context;
    const folders = this.#folders;
    using marks = new DisposableStack();
    marks.use(markPorts(folders.workspace, this.#context));

    let folder = await folders.takeExisting();
    let copy = data?.folder;
    if (folder === undefined) {
      folder = await runFirstStart(folders, this.#context);
      // A folder that has been shut down is the cheapest copy for the first reset or fork.
      if (hostFolder === undefined) [copy, folder] = [folder, await folders.clone(folder)];
    } else if (data === undefined) writeCertificate(folders.workspace, settings, folder);

    try {
      this.#relay = await this.#run(folder);
    } catch (error) {
      await folders.putAway(folder);
      throw error;
    }
    if (copy !== undefined) folders.noteEqualTo(copy);
    this.#marks = marks.move();
  }

  async #run(folder: string): Promise<PostgresRelay> {
    const { settings, doors } = this.#context;
    const variables = {
      ...await guardVariables(this.#folders.program, this.#context),
      [SERVER_PORT_VARIABLE]: String(doors.portOf(POSTGRES.name)),
    };
    const postmaster = await Postmaster.start(this.#folders, settings, folder, variables).catch(
      async (error) => {
        throw await explainFullDisk(error, this.#folders.workspace, () => sizeBytesOf(folder));
      },
    );
    await finishRecovery(postmaster).catch(async (error) => {
      await postmaster.stop("immediate");
      throw error;
    });

    const explain = (line: string) => explainFailedLink(line, postmaster, this.#context);
    watch(POSTGRES.name, postmaster.child, this.#context, explain);

    const { migrations, prepare, init = [], initScripts = [] } = settings;
    const isMigrated = Boolean(migrations ?? prepare) || [init, initScripts].flat().length > 0;
    const declared = declaredNamesOf(this.#context);
    const rules = linkRulesOf(this.#folders.workspace, postmaster, this.#context);
    return new PostgresRelay(postmaster, {
      localSecret: settings.localSecret,
      unknownNames: declared && new UnknownNames(postmaster, declared, isMigrated),
      onUse: () => this.#folders.noteUse(),
      createFilter: () =>
        new LinkFilter(rules, true, () => {
          this.#portCheck ??= warnOfTakenPort(postmaster, this.#context);
        }),
    });
  }

  async accept(client: Socket): Promise<void> {
    try {
      const handshake = this.#context.settings.tls !== undefined && await agreeOnTls(client);
      if (handshake === "direct") this.#relay.serveDirect(client);
      else if (handshake) this.#relay.serveEncrypted(client);
      else new PostgresSession(this, client);
    } catch {
      // The client has left, or the server has ended.
      client.destroy();
    }
  }

  serve(link: Duplex, _client: Socket, isAuthenticated: boolean): void {
    this.#relay.serve(link, isAuthenticated);
  }

  noteResponse(): void {}

  afterMigrations(): void {
    this.#needsTemplate = declaredNamesOf(this.#context) !== undefined;
    this.#folders.noteUse();
  }

  capture(): Promise<Copy> {
    return this.#folders.capture(
      () => sizeBytesOf(this.#relay.postmaster.folder),
      async (target) => {
        const relay = this.#relay;
        using _hold = relay.hold();
        await redirectStoredLinks(relay.postmaster, this.#context).catch(failToCopy);
        if (this.#needsTemplate) {
          // A pool that the migrations have left open steps aside, and logs in again after the hold.
          for (const session of this.sessions) session.reattach();
          await keepAsTemplate(relay.postmaster);
          this.#needsTemplate = false;
        }

        await writeBaseBackup(this.#folders.workspace, relay.postmaster, target).catch(failToCopy);
      },
    );
  }

  async restore(copy: Copy): Promise<void> {
    const old = this.#relay;
    this.#relay = await this.#run(await this.#folders.clone(copy.folder));
    this.#folders.noteEqualTo(copy.folder);
    for (const session of this.sessions) session.reattach();
    await Promise.all([old.drain(), ...[...this.sessions].map((session) => session.ready)]);

    await old.postmaster.stop("immediate");
    removeFolder(old.postmaster.folder);
  }

  setReadOnly(isReadOnly: boolean): void {
    if (isReadOnly && this.#context.settings.tls !== undefined) {
      const reason = "it cannot reach the encrypted sessions of an installed PostgreSQL";
      throw new TestServiceError("unsupported", `Cannot use refuseWrites(): ${reason}`);
    }
    this.isReadOnly = isReadOnly;
    for (const session of this.sessions) session.followReadOnly();
  }

  async backup(folder: string): Promise<void> {
    await this.#folders.backUp(await this.capture(), folder);
  }

  async close(): Promise<void> {
    await using folders = this.#folders;
    using _marks = this.#marks;
    const { postmaster } = this.#relay;
    const isKept = this.#context.folder !== undefined;
    const hidesRequests = this.#context.settings.tls !== undefined;
    await this.#portCheck;
    // A server that has died or has no connection left must still be stopped.
    if (isKept || hidesRequests) {
      await redirectStoredLinks(postmaster, this.#context).catch(() => {});
    }
    await postmaster.stop(isKept ? "fast" : "immediate");
    for (const session of this.sessions) session.destroy();
    await folders.putAway(postmaster.folder);
  }
}

export const driver: Driver<InstalledPostgresSettings, Copy> = {
  definition: POSTGRES,
  async open(given) {
    if (given.settings.localSecret !== undefined && given.folder === undefined) {
      const message =
        "Cannot use localSecret: an installed PostgreSQL has one password for each role";
      throw new TestServiceError("unsupported", message);
    }

    const context = { ...given, settings: withImageLibrary(given.settings) };
    await using resources = new AsyncDisposableStack();
    const folders = resources.use(await DataFolders.open(POSTGRES.name, context));
    const server = new InstalledPostgres(context, folders);

    const door = { isLocal: true, keepAlive: true, allowHalfOpen: false };
    await context.doors.openSockets(POSTGRES.name, door, (client) => void server.accept(client));
    await server.start().catch((cause) => {
      if (cause instanceof TestServiceError) throw cause;
      throw new Error(`Cannot start postgres: ${messageOf(cause)}`, { cause });
    });
    resources.move();
    return server;
  },
};
