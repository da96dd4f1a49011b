/** A node's membership of a cluster: its identity, its connection to etcd, and its API port. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { authorityOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { absolutePath } from "../../../_internal/platform.ts";
import { sleep } from "../../../_internal/time.ts";
import { EtcdClient } from "../../../servers/etcd/client.ts";
import type { EtcdServer } from "../../../servers/etcd/server.ts";
import type { Handler, Member } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import { decrypt, deriveKey, encrypt, NONCE_BYTES } from "../sealing.ts";
import { ApiPort, type Services } from "./_api_port.ts";
import { issue } from "../../../servers/common/net/private_authority.ts";
import { ANY_NODE, PeerConnections } from "./dial.ts";
import * as embedded from "./_etcd_member.ts";
import { type NodeFile, ownFolder, readNodeFile, writeIfChanged, writeNodeFile } from "./folder.ts";
import {
  type Admission,
  applicantOf,
  checkApplicant,
  checkMemberOptions,
  identify,
  type MemberOptions,
} from "./identity.ts";
import { type Members, present, recordOf, Roster } from "./_roster.ts";
import { createToken } from "./_tokens.ts";

export type { MemberOptions };

/** A {@linkcode Member} as the node that owns it sees it. */
export interface ClusterMember extends Member {
  /** The address that it listens on, which may be 0.0.0.0. */
  readonly hostname: string;
  /** The API's `host:port`, as others dial it. */
  readonly address: string;
  /** The admin token. */
  readonly token: string;
  /** The token that admits a node, and is good for nothing else. */
  readonly joinToken: string;
  /** The URLs at which this node uses etcd at the moment. */
  readonly etcdUrls: readonly string[];
  /** The settings of the options, over those that the folder remembers. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Resolves if the node can't go on: with `unauthorized` if it was removed, with `failed` if its etcd has stopped or its folder has vanished. */
  readonly failure: Promise<PlatformError>;
  /** Merges settings into those that the folder remembers. */
  remember(settings: object): void;
  /** Serves those who have the admin token. Until then they are told that the node is starting. */
  serve(services: Services): void;
  /** Serves a route such as `POST /cluster/stop` to them, ahead of the services. */
  handleAdmin(route: string, handler: Handler): void;
  close(): Promise<void>;
}

const PREFIX = "/groundwork/";
const TEND_MS = 1_000;
const LOOK_UP_MS = 2_000;
/** How soon a silent endpoint is left. A member in this process is only busy, and etcd punishes frequent pings. */
const KEEPALIVE = {
  local: { keepaliveMs: 2_000, keepaliveTimeoutMs: 3_000 },
  remote: { keepaliveMs: 400, keepaliveTimeoutMs: 600 },
  external: { keepaliveMs: 1_100, keepaliveTimeoutMs: 400 },
} as const;

/**
 * Opens the node in a data folder. An empty folder starts a new cluster, or joins one. A folder that holds a node opens
 * without a quorum.
 *
 * @throws {PlatformError} `in_use` if the folder has an owner, `invalid_argument` if an option is wrong or contradicts
 * the folder, `unauthorized` for a wrong token or a removed node, `too_large` if the cluster is full, `unavailable` if
 * it can't be reached.
 * @throws {ListenError} If a port is taken.
 */
export async function openMember(options: MemberOptions): Promise<ClusterMember> {
  options = checkMemberOptions(options);
  const { log = () => {} } = options;
  const folder = absolutePath(options.folder);
  const lock = ownFolder(folder);
  let api: ApiPort | undefined;
  let member: FolderMember | undefined;
  try {
    const old = readNodeFile(folder);
    const file = await identify(options, old, async (hostname, port) => {
      api = await ApiPort.bind(hostname, port, log);
      return api.port;
    });
    member = new FolderMember(folder, file, lock, api!, log);
    await member.start(old ? "resume" : options.join ? "join" : "found", options.restore?.load);
    return member;
  } catch (error) {
    await (member ?? api)?.close();
    lock.release();
    throw error;
  }
}

class FolderMember implements ClusterMember {
  readonly folder: string;
  readonly name: string;
  readonly host: string;
  readonly hostname: string;
  readonly address: string;
  readonly prefix: string;
  token: string;
  joinToken: string;
  readonly secretKey: Uint8Array;
  readonly tls: Member["tls"];
  etcd!: EtcdClient;
  etcdUrls: readonly string[] = [];
  readonly #file: NodeFile;
  readonly #lock: StorageLock;
  readonly #api: ApiPort;
  readonly #log: Log;
  readonly #peers: PeerConnections;
  readonly #home: embedded.EtcdHome;
  readonly #discovery: Record<string, string>;
  readonly #closing = new AbortController();
  readonly #failure = Promise.withResolvers<PlatformError>();
  #roster!: Roster;
  #server: EtcdServer | undefined;
  #loops: Promise<void>[] = [];
  #closed: Promise<void> | undefined;
  /** The revision of `#file.members`. */
  #revision = 0n;

  constructor(folder: string, file: NodeFile, lock: StorageLock, api: ApiPort, log: Log) {
    const { name, id, host, hostname, keys: { authority, ...keys }, external } = file;
    this.folder = folder;
    this.name = name;
    this.host = host;
    this.hostname = hostname;
    this.address = authorityOf(host, file.port);
    this.prefix = external?.prefix ?? PREFIX;
    this.token = keys.token;
    this.joinToken = keys.joinToken;
    this.secretKey = new Uint8Array(Buffer.from(keys.secretKey, "base64"));
    const own = [
      host,
      ...isAnyAddress(hostname) ? [] : [hostname],
      "localhost",
      "127.0.0.1",
      "::1",
    ];
    const hosts = [name, `${name}.${ANY_NODE}`, ANY_NODE, ...own];
    this.tls = { ...issue(authority, { name, id, hosts }), ca: authority.cert };
    this.#file = file;
    this.#lock = lock;
    this.#api = api;
    this.#log = log;
    this.#peers = new PeerConnections(this.tls);
    this.#home = { folder, file, tls: this.tls, log };
    const reader = external ? undefined : issue(authority, { name: embedded.DISCOVERY_USER, id });
    const ca = external ? external.ca : authority.cert;
    this.#discovery = {
      ...ca && { DISCOVERY_CA: ca },
      ...reader && { DISCOVERY_CERT: reader.cert, DISCOVERY_KEY: reader.key },
    };
  }

  async start(
    how: "found" | "join" | "resume",
    load?: (etcd: EtcdClient, prefix: string) => Promise<void>,
  ): Promise<void> {
    const file = this.#file;
    if (this.#isRemoved(file.members)) throw this.#removed();
    if (file.raft) this.#run(await embedded.resumeEtcd(this.#home));
    else if (how === "found" && !file.external) this.#run(await embedded.foundEtcd(this.#home));
    await this.#connect();
    if (how === "found") {
      const applicant = { ...applicantOf(file), name: this.name };
      const admit = () => this.#roster.admit(applicant, (it) => this.#refuseOthers(it));
      file.members = (await this.#withQuorum("start a cluster", admit)).members;
      await load?.(this.etcd, this.prefix);
    }
    if (how === "join" && this.#lacksMember) await this.#enlist();
    if (how === "resume" && this.#server) await embedded.moveEtcd(this.#server, file);
    this.#save();
    this.#writeCopies();
    if (how !== "resume") await this.#announce();
    if (how === "join" && this.#server) await embedded.promoteSoon(this.#server, file);
    this.handleAdmin("GET /cluster/join-token", () => new Response(this.joinToken));
    this.handleAdmin("GET /cluster/backup", async () => {
      const { streamBackup } = await import("./backup.ts");
      return new Response(await streamBackup(this, file));
    });
    this.handleAdmin(
      "POST /cluster/token",
      ({ url }) => this.#rotate(url.endsWith("?join") ? "join" : "admin"),
    );
    this.handle("/tokens/", () => this.#refresh().then(() => new Response()));
    this.#api.open({
      tls: this.tls,
      keys: file.keys,
      isNode: (name, id) => this.#isCaller(name, id),
      join: (request) => this.#admit(request),
    });
    this.#loops = [this.#follow(), this.#tend()];
  }

  #refuseOthers(members: Members): void {
    if (Object.values(members).every(({ state }) => state === "joining")) return;
    throw new PlatformError(
      "in_use",
      `Cannot start a cluster: etcd holds one under ${this.prefix}. Join it, or choose another --etcd-prefix`,
    );
  }

  #run(server: EtcdServer): void {
    this.#server = server;
    const { id, clusterId } = server.member.node;
    this.#file.raft = { id: String(id), clusterId: String(clusterId) };
    server.finished.then(
      () => this.#fail(this.#removed()),
      (cause) =>
        this.#fail(new PlatformError("failed", `etcd has stopped: ${cause.message}`, { cause })),
    );
  }

  #removed(): PlatformError {
    return new PlatformError(
      "unauthorized",
      `${this.name} has been removed from its cluster. Join again with an empty folder`,
    );
  }

  #fail(error: PlatformError): void {
    if (!this.#closing.signal.aborted) this.#failure.resolve(this.vanished() ?? error);
  }

  async #connect(): Promise<void> {
    const { external, members } = this.#file;
    const { ca, cert, key } = external ?? this.tls;
    const isLocal = this.#server !== undefined || recordOf(members, this.name)?.hasSeat;
    this.etcdUrls = this.#pickUrls();
    this.etcd = await EtcdClient.connect(this.etcdUrls, {
      lazy: true,
      connectTimeoutMs: isLocal && !external ? 3_000 : 1_000,
      http2Limits: KEEPALIVE[external ? "external" : isLocal ? "local" : "remote"],
      ...this.etcdUrls[0]!.startsWith("https:") &&
        { tls: { ...ca && { caCerts: [ca] }, ...cert && key && { cert, key } } },
    });
    this.#roster = new Roster(this.etcd, this.prefix);
  }

  /** The URLs of the other nodes' members. */
  #otherUrls(): string[] {
    return present(this.#file.members)
      .filter(([name, { hasSeat, state }]) => name !== this.name && hasSeat && state === "joined")
      .map(([, record]) => embedded.clientUrlOf(record));
  }

  /** A node uses its own member alone, since that follows a new leader at once, unless its disk is full. */
  #pickUrls(): string[] {
    const { external, hostname, etcdPort } = this.#file;
    if (external) return external.urls;
    const others = this.#otherUrls();
    const isUsable = this.#server !== undefined && this.#server.status().diskError === undefined;
    if (!isUsable && others.length > 0) return others;
    const host = hostname === "::" ? "::1" : isAnyAddress(hostname) ? "127.0.0.1" : hostname;
    return [embedded.clientUrlOf({ host, etcdPort })];
  }

  async #updateUrls(): Promise<void> {
    const urls = this.#pickUrls();
    if (urls.join() !== this.etcdUrls.join()) await this.etcd.setEndpoints(this.etcdUrls = urls);
  }

  get #lacksMember(): boolean {
    const { external, members } = this.#file;
    return !external && !this.#server && recordOf(members, this.name)?.hasSeat === true;
  }

  async #enlist(): Promise<void> {
    this.#run(await embedded.enlist(this.#home, this.etcd, this.#roster, this.#closing.signal));
    this.#save();
    await this.#updateUrls();
  }

  vanished(): PlatformError | undefined {
    if (!this.#lock.isLost?.()) return undefined;
    return new PlatformError(
      "failed",
      `${this.folder} or its node.lock was deleted or replaced while ${this.name} was running`,
    );
  }

  #save(): void {
    const vanished = this.vanished();
    if (vanished) throw vanished;
    writeNodeFile(this.folder, this.#file);
  }

  #writeCopies(): void {
    makePrivateFolder(`${this.folder}/tls`);
    const copies = {
      "token": `${this.token}\n`,
      "join-token": `${this.joinToken}\n`,
      "tls/ca.pem": this.tls.ca,
      "tls/node.pem": this.tls.cert,
      "tls/node-key.pem": this.tls.key,
    };
    try {
      for (const [name, text] of Object.entries(copies)) {
        writeIfChanged(`${this.folder}/${name}`, text);
      }
    } catch (error) {
      // The node's certificate is new at each start, and the copy of the last one stays valid.
      if (!isDiskFull(error)) throw error;
    }
  }

  #isRemoved(members: Members): boolean {
    const own = recordOf(members, this.name);
    return own !== undefined && (own.state === "removed" || own.id !== this.#file.id);
  }

  /** Completes this node's record, or corrects its addresses. */
  async #announce(): Promise<void> {
    await this.#roster.change((members) => {
      const own = recordOf(members, this.name);
      const hasSeat = own?.hasSeat ?? this.#server !== undefined;
      const record = { ...applicantOf(this.#file), hasSeat, state: "joined" } as const;
      const isCurrent = JSON.stringify(own) === JSON.stringify(record);
      return isCurrent || this.#isRemoved(members) ? {} : { [this.name]: record };
    });
    await this.#refresh();
  }

  async #refresh(timeoutMs?: number): Promise<void> {
    const { signal } = this.#closing;
    const { members, revision, tokens } = await this.#roster.read({
      signal,
      ...timeoutMs && { timeoutMs },
    });
    if (revision < this.#revision || signal.aborted) return;
    this.#revision = revision;
    const before = JSON.stringify(this.#file);
    for (const sealed of tokens) {
      const token = decrypt(deriveKey(this.secretKey, "tokens"), sealed).toString();
      const name = token.startsWith("join") ? "joinToken" : "token";
      this[name] = token;
      this.#file.keys[name] = token;
    }
    this.#file.members = members;
    if (JSON.stringify(this.#file) === before) return;
    if (this.#isRemoved(members)) this.#fail(this.#removed());
    try {
      this.#save();
      this.#writeCopies();
    } catch (error) {
      this.#log(logEntry("warn", "the list of nodes cannot be saved", { error }));
    }
    await this.#updateUrls();
  }

  /** Replaces a token, and responds with the new one and the nodes that have not confirmed it. */
  async #rotate(kind: "admin" | "join"): Promise<Response> {
    const token = createToken(kind, this.tls.ca);
    const sealed = encrypt(
      deriveKey(this.secretKey, "tokens"),
      randomBytes(NONCE_BYTES),
      Buffer.from(token),
    );
    await this.#withQuorum("replace the token", () => this.#roster.setToken(kind, sealed));
    await this.#refresh();
    const behind = await Promise.all(
      present(this.#file.members).map(([name, { host, port }]) =>
        this.fetch(name, authorityOf(host, port), "/tokens/").then(
          ({ ok }) => ok ? [] : name,
          () => name,
        )
      ),
    );
    return Response.json({ token, behind: behind.flat() });
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await this.#announce();
        await this.#roster.nextChange(this.#revision, signal);
      } catch (error) {
        // The user of a removed node is deleted. Anything else is an outage, which the node reports.
        const isDenied = !this.#file.external && /permission denied/.test(String(error));
        if (isDenied) this.#fail(this.#removed());
        await sleep(TEND_MS, { signal });
      }
    }
  }

  /** Watches the folder, and takes up a seat that a removed node has left and a vote that is due. */
  async #tend(): Promise<void> {
    const { signal } = this.#closing;
    while (true) {
      await sleep(TEND_MS, { signal });
      if (signal.aborted) return;

      const vanished = this.vanished();
      if (vanished) return this.#fail(vanished);
      if (this.#file.external) continue;
      try {
        await this.#updateUrls();
        if (this.#lacksMember) await this.#enlist();
        if (this.#server) await embedded.promote(this.#server, this.#file);
      } catch (error) {
        if (!signal.aborted) this.#log(logEntry("warn", "the node cannot vote yet", { error }));
      }
    }
  }

  async #isCaller(name: string, id: string): Promise<boolean> {
    // It may have joined a moment ago.
    if (!recordOf(this.#file.members, name)) await this.#refresh(LOOK_UP_MS).catch(() => {});
    return this.isNode(name) && this.#file.members[name]!.id === id;
  }

  async #admit(request: Request): Promise<Response> {
    const applicant = checkApplicant(await request.json().catch(() => ({})));
    const { keys, external } = this.#file;
    return await this.#withQuorum("admit a node", async () => {
      const { name, members } = await this.#roster.admit(applicant);
      if (!external) await embedded.addUser(this.etcd, name);
      return Response.json({ name, members, keys, external } satisfies Admission);
    });
  }

  async #withQuorum<Result>(action: string, run: () => Promise<Result>): Promise<Result> {
    try {
      return await run();
    } catch (cause) {
      if (cause instanceof PlatformError) throw cause;
      const message = `Cannot ${action}, since etcd refuses or has no quorum: ${
        (cause as Error).message
      }`;
      throw new PlatformError("unavailable", message, { cause });
    }
  }

  get settings(): Readonly<Record<string, unknown>> {
    return this.#file.settings;
  }

  get failure(): Promise<PlatformError> {
    return this.#failure.promise;
  }

  get discoveryEnv(): Readonly<Record<string, string>> {
    const own = this.#server ? [embedded.clientUrlOf(this.#file)] : [];
    const urls = this.#file.external?.urls ?? [...own, ...this.#otherUrls()];
    return { DISCOVERY_ENDPOINTS: urls.join(), ...this.#discovery };
  }

  remember(settings: object): void {
    const merged = { ...this.settings, ...JSON.parse(JSON.stringify(settings)) };
    if (JSON.stringify(merged) === JSON.stringify(this.settings)) return;
    this.#file.settings = merged;
    this.#save();
  }

  serve(services: Services): void {
    this.#api.services = services;
  }

  handle(prefix: string, handler: Handler): void {
    this.#api.forNodes.set(prefix, handler);
  }

  handleAdmin(route: string, handler: Handler): void {
    this.#api.forAdmins.set(route, handler);
  }

  fetch(node: string, address: string, path: string, init?: RequestInit): Promise<Response> {
    if (recordOf(this.#file.members, node)?.state === "removed") {
      return Promise.reject(new PlatformError("not_found", `${node} has been removed`));
    }
    return this.#peers.fetch(node, address, path, init);
  }

  isNode(commonName: string): boolean {
    return (recordOf(this.#file.members, commonName)?.state ?? "removed") !== "removed";
  }

  async remove(node: string): Promise<void> {
    if (node === this.name) {
      throw new PlatformError(
        "invalid_argument",
        `Cannot remove ${node} through its own API: ask another node`,
      );
    }
    await this.#withQuorum(`remove ${node}`, async () => {
      const record = recordOf((await this.#roster.read()).members, node);
      // A restored cluster has no record of the old nodes.
      if (record === undefined) return;
      if (!this.#file.external) await embedded.expel(this.etcd, node, record);
      await this.#roster.remove(node);
      await this.#refresh();
    });
  }

  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#peers.close(), this.#api.close(), this.etcd?.close()]);
    await this.#server?.close();
    await Promise.all(this.#loops);
    this.#lock.release();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
