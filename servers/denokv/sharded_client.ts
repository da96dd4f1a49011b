import { PEM_TEXT } from "../../_internal/net/server_tls.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import { startWrite } from "../../kv/internal.ts";
import type {
  Encoded,
  Encoding,
  KeyRange,
  NamespaceOptions,
  Operation,
  PutOptions,
  TransactionOptions,
  WriteOptions,
} from "../../kv/mod.ts";
import { checkWriteOptions, rangeOperation } from "./_access.ts";
import { ADDRESSES, parseAddresses } from "./_addresses.ts";
import { ClusterAccess } from "./_cluster_access.ts";
import { BYTES } from "./_layout.ts";
import { ShardedAdmin } from "./sharded_admin.ts";
import { ShardedNamespace } from "./sharded_namespace.ts";
import { ShardedReader } from "./sharded_reader.ts";
import type { ShardedTransaction } from "./sharded_transaction.ts";
import { Router } from "./store/router.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Options of {@linkcode ShardedClient.connect}. */
export interface ShardedClientOptions {
  /** The access token. Default: the environment variable `DENO_KV_ACCESS_TOKEN`. */
  token?: string | undefined;
  /** The authority that signed the nodes' certificates, as PEM text. It turns TLS on, as `https` does. */
  ca?: string | undefined;
  /** The client's geographic region, which decides the nearest replica. */
  region?: string | undefined;
  /** The client's zone. */
  zone?: string | undefined;
  /** How long each request to a region is repeated before it fails. Default: 15 seconds. */
  timeoutMs?: number | undefined;
}

const RULES: OptionRules<ShardedClientOptions> = {
  token: "string",
  ca: PEM_TEXT,
  region: "string",
  zone: "string",
  timeoutMs: "positive",
};

/**
 * A client of a sharded cluster, with the asynchronous methods of `kv`'s `Database`. A write has
 * reached the disks of a majority when it resolves.
 *
 * Wrong arguments, limits and conflicts are reported with `kv`'s errors, and failures of the cluster
 * with a {@linkcode ShardedError}.
 *
 * @example
 * ```ts
 * import { ShardedClient, ShardedCluster } from "@groundwork/std/servers/denokv";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await ShardedCluster.start({ stores: 3 });
 * await using db = await ShardedClient.connect(cluster.urls, { token: cluster.token });
 * const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
 * await users.put("ada", { born: 1815 });
 * assertEquals(await users.get("ada"), { born: 1815 });
 * ```
 */
export class ShardedClient extends ShardedReader<Uint8Array, Uint8Array>
  implements AsyncDisposable {
  /** Status, placement, backups, imports and exports. */
  readonly admin: ShardedAdmin;
  readonly #router: Router;
  readonly #access: ClusterAccess;
  #closed: Promise<void> | undefined;

  private constructor(router: Router, access: ClusterAccess) {
    super(access, BYTES);
    this.#router = router;
    this.#access = access;
    this.admin = new ShardedAdmin(router, access.coordinator);
  }

  /**
   * Connects to the cluster of these nodes. One that is up is enough: it names the others.
   *
   * @throws {ShardedError} `unauthorized` for a wrong token, `unavailable` if no node answers in time.
   */
  static async connect(
    urls: string | readonly string[],
    options: ShardedClientOptions = {},
  ): Promise<ShardedClient> {
    const owner = "ShardedClient.connect()";
    const { addresses, isSecure } = parseAddresses(checkValue(owner, "urls", urls, ADDRESSES));
    const { token = Deno.env.get("DENO_KV_ACCESS_TOKEN"), ca, ...rest } = checkOptions(
      owner,
      options,
      RULES,
    );
    if (!token) {
      throw new ShardedError(
        "unauthorized",
        "Cannot connect without an access token: set DENO_KV_ACCESS_TOKEN",
      );
    }
    const tls = ca === undefined ? isSecure ? {} : undefined : { caCerts: [ca] };
    const router = await Router.connect(addresses, { ...rest, token, tls });
    return new ShardedClient(router, new ClusterAccess(router));
  }

  /** Stores a value, with `ttlMs` or `expires` for a limited time. */
  put(key: Uint8Array, value: Uint8Array, options?: PutOptions): Promise<void> {
    return this.#write(() => [BYTES.encoder.putOperation(key, value, options)]);
  }

  /**
   * Stores a value, and keeps the key's expiry.
   *
   * @ignore
   */
  replaceValue(key: Uint8Array, value: Uint8Array): Promise<void> {
    return startWrite(this.#access, () => this.#access.update(key, () => value));
  }

  /** Removes a key. */
  delete(key: Uint8Array, options?: WriteOptions): Promise<void> {
    return this.write([{ type: "delete", key }], options);
  }

  /** Removes the keys from `from` up to `to` in one transaction, whose limits apply. */
  deleteRange(from: Uint8Array, to: Uint8Array, options?: WriteOptions): Promise<void>;
  /** Removes the keys of a range in one transaction, whose limits apply. */
  deleteRange(range: KeyRange, options?: WriteOptions): Promise<void>;
  deleteRange(
    first: Uint8Array | KeyRange,
    second?: Uint8Array | WriteOptions,
    third?: WriteOptions,
  ): Promise<void> {
    return first instanceof Uint8Array
      ? this.#write(() => [rangeOperation(first, second as Uint8Array)], third)
      : this.#write(() => [rangeOperation(first)], second as WriteOptions);
  }

  /** Applies all operations or none, whichever regions they are in. */
  write(operations: readonly Operation[], options?: WriteOptions): Promise<void> {
    return this.#write(() => operations, options);
  }

  #write(operations: () => readonly Operation[], options?: WriteOptions): Promise<void> {
    return startWrite(this.#access, () => {
      checkWriteOptions(options);
      return this.#access.write(operations());
    });
  }

  /**
   * Runs a function in a transaction, and again after a conflict. It is serializable unless
   * `isolation` is `"snapshot"`.
   *
   * @throws {TransactionConflictError} After `retries` more attempts, 64 by default.
   */
  transaction<T>(
    run: (transaction: ShardedTransaction) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T> {
    return startWrite(this.#access, () => this.#access.transaction(run, options));
  }

  /** Returns typed keys and values under a name. */
  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options: NamespaceOptions<KE, VE> = {},
  ): ShardedNamespace<Encoded<KE>, Encoded<VE>> {
    return new ShardedNamespace(this.#access, BYTES.namespace(name, options));
  }

  /** Waits for the writes that are under way, and disconnects. */
  close(): Promise<void> {
    return this.#closed ??= this.#access.close().then(() => this.#router.close());
  }

  /** Calls {@linkcode ShardedClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
