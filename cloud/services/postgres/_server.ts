import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { invariant } from "../../../_internal/invariant.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import {
  type ClusterImage,
  copyToFolder,
  engineFrom,
  type FrontDoor,
  hasStoredPassword,
  imageOf,
  prepareAdmission,
  type SharedAdmission,
  storedSettingsOf,
  warmUpBeside,
} from "../../../servers/postgres/internal.ts";
import type { Engine } from "../../../servers/postgres/mod.ts";
import type { DriverContext, Server } from "../../drivers/driver.ts";
import { noteRefusal, tellRun } from "../../drivers/refusals.ts";
import type { SnapshotReply, SnapshotRequest } from "../../stack/snapshots.ts";
import { declaredNamesOf, type DeclaredSettings, isTrusting } from "./declared_names.ts";
import { loginOf, POSTGRES, type PostgresSettings } from "./definition.ts";
import { IdleWork } from "./_idle_work.ts";
import { PostgresSession, type SessionHost } from "./_lasting_session.ts";
import { confineTestLinks } from "./_links.ts";
import { engineOptionsOf } from "./_setup.ts";
import type { Snapshots } from "./_snapshots.ts";
import { agreeOnTls } from "./_ssl_request.ts";

/** The settings that only servers for tests have. */
interface TestSettings extends DeclaredSettings {
  /** A folder. It and `prepare` are `true` if a function will use the server's port. */
  readonly migrations?: string | true;
  readonly prepare?: true;
}

export type PostgresContext = DriverContext<PostgresSettings & TestSettings, ClusterImage>;

/** Prepares an image for other threads, in steps. */
type WriteImage = (image: ClusterImage) => Iterator<void, unknown>;

const STORED_TLS = new URL("./_stored_tls.ts", import.meta.url);
const ROLE_HINT =
  "To create it, start the server with --postgres-role NAME, or with the option user.";

/** The forks on a thread share the rules of their original, which take milliseconds to prepare. */
const ADMISSIONS = new WeakMap<object, SharedAdmission>();

/** As in PostgreSQL, a server without usable files does not start. */
async function storedTlsOf(
  engine: Engine,
  context: PostgresContext,
): Promise<ServerTls | undefined> {
  const stored = storedSettingsOf(engine);
  if (stored.get("ssl") !== "on") return undefined;

  const { readStoredTls }: typeof import("./_stored_tls.ts") = await import(STORED_TLS.href);
  try {
    return readStoredTls(stored, context.settings);
  } catch (cause) {
    throw new Error(
      `Cannot turn on TLS, as the stored settings ask: ${messageOf(cause)}. ` +
        "Mount a certificate, and give the server -c ssl=on with its ssl_cert_file and ssl_key_file",
      { cause },
    );
  }
}

async function admissionOf(engine: Engine, context: PostgresContext): Promise<SharedAdmission> {
  const { settings, stack, folder, print } = context;
  const declared = declaredNamesOf(context);
  const method = isTrusting(context) ? "trust" : "scram-sha-256";
  const ownRules = stack?.access?.password === undefined ? settings.hba : undefined;
  const tls = settings.tls ?? await storedTlsOf(engine, context);
  const limit = storedSettingsOf(engine).get("max_connections");
  const maxConnections = settings.settings?.["max_connections"] ?? limit;

  return prepareAdmission({
    password: loginOf(settings).password,
    // As in PostgreSQL, TLS is only offered, unless the rules demand it.
    hba: ownRules ?? `host all all all ${method}`,
    ...declared && { declared },
    ...folder === undefined && { roleHint: ROLE_HINT },
    ...settings.localSecret && { localSecret: settings.localSecret },
    ...tls && { tls },
    ...maxConnections !== undefined && { maxConnections: Number(maxConnections) },
    onRefusal: (message) => noteRefusal(POSTGRES, message),
    ...print && { serverLog: print },
    log: ({ level, message, address }) => {
      if (stack === undefined) print?.(`${message}\n`);
      stack?.record?.({
        level: level === "error" ? level : "warn",
        service: POSTGRES.id,
        message,
        remoteAddress: address,
      });
    },
  });
}

/** An engine with its clients. A reset or a snapshot replaces the engine behind the same door. */
export class PostgresServer implements Server<ClusterImage>, SessionHost {
  readonly sessions: Set<PostgresSession> = new Set();
  /** Missing while a snapshot is restored. */
  open: { readonly engine: Engine; readonly door: FrontDoor } | undefined;
  /** Those of a server on a folder. */
  snapshots: Snapshots | undefined;
  isReadOnly = false;
  #context: PostgresContext;
  readonly #writeImage: WriteImage;
  /** Held by each request for snapshots, and by whatever must not meet a restore. */
  readonly #mutex = new Mutex();
  #admission!: SharedAdmission;
  #warmUp: AsyncDisposable | undefined;
  /** Writes the pages that other threads will need, so that a fork finds them written. */
  #writeAhead: IdleWork | undefined;

  private constructor(context: PostgresContext, writeImage: WriteImage) {
    this.#context = context;
    this.#writeImage = writeImage;
  }

  /** Takes over an engine, which it closes if it fails. */
  static async start(
    context: PostgresContext,
    engine: Engine,
    writeImage: WriteImage,
  ): Promise<PostgresServer> {
    const { settings, doors, data, warn } = context;
    const server = new PostgresServer(context, writeImage);
    try {
      await server.attach(engine);
      // A lasting session ends its client's socket itself, after the last response.
      const door = { isLocal: server.isLocal, keepAlive: true, allowHalfOpen: !context.folder };
      await doors.openSockets(POSTGRES.name, door, (socket) => void server.#accept(socket));
    } catch (error) {
      await engine.close();
      throw error;
    }

    // Forks start beside a runner's workers, which have a better use for the processor.
    if (data === undefined) server.#warmUp = warmUpBeside(engineOptionsOf(settings), warn);
    return server;
  }

  /** Whether only this machine may reach it, as it has no password that is a secret. */
  get isLocal(): boolean {
    return this.#context.stack?.access?.password === undefined;
  }

  get engine(): Engine {
    if (this.open === undefined) throw new Error("the database is not open");
    return this.open.engine;
  }

  /** The settings that it runs with. */
  get settings(): PostgresSettings {
    return this.#context.settings;
  }

  /** Serves an engine from now on, with the settings of its data. */
  async attach(engine: Engine, settings: PostgresSettings = this.settings): Promise<void> {
    invariant(this.open === undefined, "a server has one engine");
    if (settings !== this.settings) this.#context = { ...this.#context, settings };
    const { folder, print } = this.#context;
    confineTestLinks(engine, this.#context);
    this.#admission = ADMISSIONS.get(settings) ?? await admissionOf(engine, this.#context);
    // Each fork prints under its own name.
    if (folder === undefined && print === undefined) ADMISSIONS.set(settings, this.#admission);
    this.open = { engine, door: this.#admission.doorOf(engine) };
  }

  /** Disconnects the clients, and closes the engine. */
  async suspend(): Promise<void> {
    const { open } = this;
    this.open = undefined;
    await open?.door.close();
    await open?.engine.close();
  }

  async #accept(socket: Socket): Promise<void> {
    tellRun({ type: "client", title: POSTGRES.title });
    if (this.#context.folder !== undefined) {
      // A client waits for the end of a restore.
      if (this.open === undefined) await this.#mutex.run(() => {});
      return void (this.open ? this.open.door.accept(socket) : socket.destroy());
    }

    try {
      const { secure } = this.#admission;
      const handshake = secure && await agreeOnTls(socket);
      const isDirect = handshake === "direct";
      if (isDirect && !this.open!.door.takesDirectTls) return void socket.destroy();

      const client = handshake ? await secure!(socket, isDirect) : socket;
      new PostgresSession(this, client);
    } catch {
      // The client has left, or has been told by TLS why its handshake failed.
      socket.destroy();
    }
  }

  serve(link: Duplex, client: Socket, isAuthenticated: boolean): void {
    this.open!.door.acceptRelayed(link, client, isAuthenticated);
  }

  noteResponse(): void {
    this.#writeAhead?.request();
  }

  commandCount(): number {
    return this.open?.door.activity.requestCount ?? 0;
  }

  afterMigrations(): void {
    this.engine.separateDatabases();
  }

  expectTransfers(): void {
    this.#writeAhead ??= new IdleWork(() => this.#writeImage(imageOf(this.engine)));
    this.#writeAhead.request();
  }

  capture(): Promise<ClusterImage> {
    return Promise.resolve(imageOf(this.engine));
  }

  async restore(image: ClusterImage): Promise<void> {
    const old = this.engine;
    const engine = engineFrom(image, this.#context.clock);
    confineTestLinks(engine, this.#context);
    this.open = { engine, door: this.#admission.doorOf(engine) };
    for (const session of this.sessions) session.reattach();
    await Promise.all([...this.sessions].map((session) => session.ready));
    await old.close();
  }

  setReadOnly(isReadOnly: boolean): void {
    this.isReadOnly = isReadOnly;
    for (const session of this.sessions) session.followReadOnly();
  }

  snapshot(request: SnapshotRequest): Promise<SnapshotReply> {
    return this.#mutex.run(async () => {
      if (this.open === undefined) throw new Error("the database is not open");
      try {
        return await this.snapshots!.answer(request);
      } finally {
        // A restore could not open the folder again.
        if (this.open === undefined) this.#context.ended("failure");
      }
    });
  }

  async check(): Promise<void> {
    const { open } = this;
    if (open === undefined) return;
    const { failure } = this.engine;
    if (failure) throw failure;

    try {
      await using session = this.engine.session();
      await session.query("SELECT");
    } catch (error) {
      // A restore may have closed that engine meanwhile.
      if (this.open === open) throw error;
    }
  }

  stats(): Record<string, number> {
    return { ...this.open && { connections: this.open.door.connections() } };
  }

  /** Its settings are those of the first start, whatever the stack has been given since. */
  needsLogin(): boolean {
    const { password, trust } = this.settings;
    if (trust) return false;
    return password !== undefined || this.open !== undefined && hasStoredPassword(this.open.engine);
  }

  async backup(folder: string, purpose?: "fork"): Promise<void> {
    const hasSlots = purpose === "fork";
    await this.#mutex.run(() => copyToFolder(this.engine, folder, { hasSlots }));
  }

  async verify(): Promise<void> {
    const [fault] = await this.#mutex.run(() => this.engine.verify());
    if (fault !== undefined) throw new Error(fault);
  }

  async close(): Promise<void> {
    this.#writeAhead?.cancel();
    await this.#warmUp?.[Symbol.asyncDispose]();
    await this.#mutex.run(() => this.suspend());
  }
}
