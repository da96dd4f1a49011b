/**
 * The driver's way into a running Redis. Redis has no login and no connection that clients cannot take away, so
 * their commands are read first, and another way is opened before the last is closed. Until then clients see
 * neither a further user nor a further connection.
 */
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { RespErrorReply, type RespValue } from "../../servers/redis/mod.ts";
import { utf8ByteString } from "../../servers/redis/internal.ts";
import { HOSTNAME } from "../drivers/control.ts";
import { OwnUse, RedisSession } from "../services/redis/internal.ts";
import type { Child } from "./_child.ts";
import { type Access, ADMIN_USER, adminRulesOf } from "./_redis_config.ts";

interface Login {
  readonly username?: string;
  readonly password?: string | undefined;
}

/** Saving or loading all data may take long. */
const COMMAND_TIMEOUT_MS = 600_000;
const MAX_CLIENTS = "maxclients";

/** @throws {Error} If the server refuses one of the commands. */
export async function ask(admin: RedisSession, ...commands: string[][]): Promise<RespValue[]> {
  const replies = await admin.ask(commands);
  const refusal = replies.find((reply) => reply instanceof RespErrorReply);
  if (refusal !== undefined) throw new Error(`The installed Redis has replied ${refusal.message}`);
  return replies;
}

export class RedisAdmin implements Disposable {
  access: Access;
  readonly #child: Child;
  readonly #address: { hostname: string; port: number };
  /** That of the default user at the start. */
  readonly #password: string | undefined;
  /** Held while `maxclients` is raised. */
  readonly #mutex = new Mutex();
  #isUserDeleted = false;
  #maxClients = Infinity;
  /** Open while clients may have every connection. It makes room for each new one, beyond the limit. */
  #spare: RedisSession | undefined;

  constructor(child: Child, port: number, access: Access, password: string | undefined) {
    this.access = access;
    this.#child = child;
    this.#address = { hostname: HOSTNAME, port };
    this.#password = password;
  }

  /** Tells whether a server that is starting has loaded its data. */
  async isReady(): Promise<boolean> {
    using session = await this.#connect(this.#login).catch(() => undefined);
    if (!session || (await session.info("persistence")).get("loading") !== "0") return false;

    this.#maxClients = Number(await this.read(session, MAX_CLIENTS));
    return true;
  }

  /** Returns the value of a parameter. */
  async read(session: RedisSession, name: string): Promise<string> {
    const [pair] = await ask(session, [this.access.commands.config, "GET", name]);
    return String((pair as RespValue[])[1]);
  }

  async write(session: RedisSession, name: string, value: string): Promise<void> {
    await ask(session, [this.access.commands.config, "SET", name, value]);
  }

  /** Has the server write its parameters to its file, with the clients' own `maxclients`. */
  async rewriteConfig(session: RedisSession): Promise<void> {
    await this.#mutex.run(() => ask(session, [this.access.commands.config, "REWRITE"]));
  }

  logIn(): Promise<RedisSession> {
    return this.#mutex.run(() => this.#withRoom("driver", () => this.#openSession()));
  }

  /** Connects a client, which is one of `clientCount`. The server refuses it if they are too many. */
  async dialClient(clientCount: number): Promise<ByteStream> {
    const open = () => dial(this.#address);
    if (this.#spare === undefined && clientCount < this.#maxClients) return await open();

    await this.#adjustSpare(clientCount);
    return await this.#mutex.run(() => this.#withRoom("client", open));
  }

  /** Hears that a client has left, and how many remain. */
  async afterClient(clientCount: number): Promise<void> {
    if (clientCount < this.#maxClients) await this.#adjustSpare(clientCount);
  }

  /** Tells whether a client's command must wait for {@linkcode prepareFor}. */
  isConcerned([name = "", action = ""]: readonly string[]): boolean {
    return /^(?:set|setuser|deluser)$/i.test(action) &&
      ["acl", this.access.commands.config.toLowerCase()].includes(name.toLowerCase());
  }

  /** Makes sure that the driver can still log in after such a command. It never rejects. */
  async prepareFor([, written, ...words]: readonly string[], clientCount: number): Promise<void> {
    const action = written!.toLowerCase();
    const changedUser = action === "setuser" ? words[0] : undefined;
    if (action === "deluser" && words.includes(this.access.user)) this.#isUserDeleted = true;
    if (changedUser === "default") this.access = { ...this.access, hasDefaultRules: true };
    for (let at = 0; action === "set" && at + 1 < words.length; at += 2) {
      await this.#noteParameter(words[at]!.toLowerCase(), words[at + 1]!, clientCount);
    }

    const { user, hasDefaultRules, hasNewPassword } = this.access;
    if (changedUser === user || this.#isUserDeleted && (hasDefaultRules || hasNewPassword)) {
      // The client's command goes ahead anyway, and the next fork reports the failure.
      await this.#addSuccessor().catch(() => {});
    }
  }

  async #noteParameter(name: string, value: string, clientCount: number): Promise<void> {
    if (name === "requirepass") {
      const hasNewPassword = value !== utf8ByteString(this.#password ?? "");
      this.access = { ...this.access, hasNewPassword };
    } else if (name === MAX_CLIENTS && Number(value) > 0) {
      this.#maxClients = Number(value);
      await this.#adjustSpare(clientCount);
    }
  }

  async #addSuccessor(): Promise<void> {
    using session = await this.logIn();
    const user = `${ADMIN_USER}-${crypto.randomUUID()}`;
    await ask(session, ["ACL", "SETUSER", user, ...adminRulesOf(this.access)]);
    this.access = { ...this.access, user };
    this.#isUserDeleted = false;
    await this.#mutex.run(() => this.#spare?.ask([["AUTH", user, this.access.secret]]));
  }

  #adjustSpare(clientCount: number): Promise<void> {
    return this.#mutex.run(async () => {
      if (clientCount < this.#maxClients) this.#dropSpare();
      else this.#spare ??= await this.#openSession(Infinity).catch(() => undefined);
    });
  }

  /** Redis checks its limit only when it accepts a connection, so the limit is raised for that moment. */
  async #withRoom<Opened>(
    whose: "client" | "driver",
    open: () => Promise<Opened>,
  ): Promise<Opened> {
    // A client may have killed the spare connection.
    const drop = () => void this.#dropSpare();
    const lower = this.#spare && await this.#raiseLimit(this.#spare, whose).catch(drop);
    try {
      return await open();
    } finally {
      await lower?.().catch(drop);
    }
  }

  /** Returns the function that lowers it again. */
  async #raiseLimit(spare: RedisSession, whose: "client" | "driver"): Promise<() => Promise<void>> {
    const limit = await this.read(spare, MAX_CLIENTS);
    const taken = whose === "client" ? 0 : (await spare.info("clients")).get("connected_clients");
    const raised = String(Number(limit) + Number(taken) + 1);
    await this.write(spare, MAX_CLIENTS, raised);

    return async () => {
      // By this reply the server has accepted the connection. A client may have set another limit meanwhile.
      const isRaised = await this.read(spare, MAX_CLIENTS) === raised;
      if (isRaised) await this.write(spare, MAX_CLIENTS, limit);
    };
  }

  get #login(): Login {
    return { username: this.access.user, password: this.access.secret };
  }

  /** A suite may delete all users but the default one, which then brings ours back. */
  async #openSession(timeoutMs?: number): Promise<RedisSession> {
    try {
      return await this.#connect(this.#login, timeoutMs);
    } catch {
      await this.#restoreUser();
      return await this.#connect(this.#login, timeoutMs);
    }
  }

  async #restoreUser(): Promise<void> {
    using session = await this.#connect({ password: this.#password });
    await ask(session, ["ACL", "SETUSER", this.access.user, ...adminRulesOf(this.access)]);
  }

  #connect({ password, ...name }: Login, timeoutMs = COMMAND_TIMEOUT_MS): Promise<RedisSession> {
    // Its port may be somebody else's by now.
    if (!this.#child.isRunning) return Promise.reject(this.#child.failure());

    const login = password !== undefined && { ...name, password };
    return RedisSession.forUser({ ...this.#address, ownUse: new OwnUse(), ...login }, timeoutMs);
  }

  #dropSpare(): void {
    this.#spare?.[Symbol.dispose]();
    this.#spare = undefined;
  }

  [Symbol.dispose](): void {
    this.#dropSpare();
  }
}
