/** Turns passwords into tokens, and tokens and certificates into user names. */
import { randomBytes } from "node:crypto";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { GrpcError, status } from "../../rpc/grpc/mod.ts";
import { signJwt, verifyJwt } from "../../web/middleware/mod.ts";
import { type Backend, type Context, INTERNAL } from "./_backend.ts";
import { hashPassword, verifyPassword } from "./_bcrypt.ts";
import { etcdError } from "./_errors.ts";
import { ROOT } from "./_auth_store.ts";
import type { EtcdAuthOptions } from "./member_options.ts";

/** A client's proof of identity. */
export interface Credentials {
  readonly token: string | undefined;
  /** The common name of its verified certificate. */
  readonly commonName: string | undefined;
}

const MAX_QUEUED_HASHES = 256;
const BAD_PASSWORD = "authentication failed, invalid user ID or password";

export class Authenticator {
  readonly #backend: Backend;
  readonly #options: EtcdAuthOptions;
  readonly #ttlMs: number;
  readonly #hashes = new Mutex();
  #queuedHashes = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#options = backend.options.auth ?? {};
    this.#ttlMs = this.#options.tokenTtlMs ?? 300_000;
  }

  /** Whether credentials matter at all. */
  get isActive(): boolean {
    return this.#backend.state.auth.enabled || this.#options.external !== undefined;
  }

  /** Runs one hash at a time, so that many logins at once do not delay heartbeats. */
  async #inTurn<T>(run: () => Promise<T>): Promise<T> {
    if (this.#queuedHashes >= MAX_QUEUED_HASHES) throw etcdError("too many requests");
    this.#queuedHashes++;
    const result = this.#hashes.run(run).finally(() => this.#queuedHashes--);
    return await result;
  }

  hash(password: string): Promise<string> {
    return this.#inTurn(() => hashPassword(password, this.#options.bcryptCost ?? 10));
  }

  /** Calls a method of `auth.external`. A failure lets nobody in, and only the log has its message. */
  async #ask<Result>(call: () => Result): Promise<Result> {
    try {
      return await call();
    } catch (error) {
      this.#backend.log("error", `auth.external has failed: ${error}`);
      throw etcdError("internal error");
    }
  }

  /** Checks a password, and returns a token. */
  async authenticate(name: string, password: string, context: Context): Promise<string> {
    const { state } = this.#backend;
    const { external, jwt } = this.#options;
    const token = await this.#ask(() => external?.authenticate(password, name));
    if (token !== undefined) return token;
    await this.#backend.synchronize(context);
    if (!state.auth.enabled) {
      throw etcdError(external === undefined ? "authentication is not enabled" : BAD_PASSWORD);
    }
    const storedHash = () => state.auth.users.get(name)?.password ?? "";
    const hash = storedHash();
    if (!await this.#inTurn(() => verifyPassword(password, hash))) throw etcdError(BAD_PASSWORD);
    const issued = await (jwt === undefined ? this.#issueSimple(name) : this.#issueJwt(name));
    // The password can have changed meanwhile.
    if (storedHash() !== hash) throw etcdError(BAD_PASSWORD);
    return issued;
  }

  async #issueSimple(name: string): Promise<string> {
    const simpleToken = `${randomBytes(16).toString("hex")}.${this.#backend.state.index}`;
    await this.#backend.propose("authenticate", { name, simpleToken }, INTERNAL);
    return simpleToken;
  }

  #issueJwt(username: string): Promise<string> {
    const { algorithm, signingKey: key } = this.#options.jwt!;
    if (key === undefined) {
      throw new GrpcError(status.UNKNOWN, "auth: token signing attempted with verify-only key");
    }
    const exp = Math.ceil((this.#backend.clock.now() + this.#ttlMs) / 1000);
    const { revision } = this.#backend.state.auth;
    return signJwt({ username, revision, exp }, { algorithm, key });
  }

  /** The user behind credentials. A public method may be called without any. */
  async identify(
    { token, commonName }: Credentials,
    isPublic: boolean,
  ): Promise<string | undefined> {
    const { external, jwt } = this.#options;
    if (isPublic && external === undefined) return undefined;
    if (token !== undefined && external && await this.#ask(() => external.verify(token))) {
      return ROOT;
    }
    const { enabled } = this.#backend.state.auth;
    if (token === undefined) {
      if (enabled && this.#options.commonNames && commonName !== undefined) return commonName;
      throw etcdError("user name is empty");
    }
    const user = enabled &&
      await (jwt === undefined ? this.#readSimple(token) : this.#readJwt(token));
    if (!user) throw etcdError("invalid auth token");
    return user;
  }

  async #readSimple(token: string): Promise<string | undefined> {
    const { state, clock } = this.#backend;
    const find = () => state.auth.useToken(token, clock.monotonic());
    // Another member may have issued it a moment ago.
    return find() ?? await this.#backend.synchronize(INTERNAL).then(find);
  }

  /** A JWT cannot be recalled, so every change of users or roles outdates it, as in etcd. */
  async #readJwt(token: string): Promise<string | undefined> {
    const { algorithm, verificationKey: key } = this.#options.jwt!;
    const now = () => this.#backend.clock.now();
    const claims = await verifyJwt(token, { algorithm, key, now }).catch(() => undefined);
    if (typeof claims?.username !== "string") return undefined;
    return Number(claims.revision) >= this.#backend.state.auth.revision
      ? claims.username
      : undefined;
  }

  expireTokens(): void {
    this.#backend.state.auth.expireTokens(this.#backend.clock.monotonic() - this.#ttlMs);
  }
}
