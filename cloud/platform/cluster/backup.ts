/**
 * A backup is a tar archive of these files in this order. Its version is 2; version 1 has no volumes.
 *
 *     backup.json                   { format, version, keys, settings }
 *     state/<n>.json                [[key without the prefix, value in Base64], …], all of one revision
 *     artifacts/sha256-<hex>.tar    the files of the releases
 *     volumes/<name>.tar            the contents of the volumes
 *     end.json                      {@linkcode BackupSummary}, with the SHA-256 of all but the artifacts
 */
import { Buffer } from "node:buffer";
import { createHash, type Hash, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { replaceFile, syncFolder } from "../../../_internal/platform.ts";
import { tarEnd, TarError, tarHeader, tarPadding, TarReader } from "../../../_internal/tar.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { EtcdClient } from "../../../servers/etcd/client.ts";
import type { Member } from "../contract.ts";
import { artifactsOf, type Release, type SealedSecret, type Volume } from "../control/state.ts";
import { PlatformError } from "../platform_error.ts";
import type { ClusterKeys, NodeFile } from "./folder.ts";
import { type Members, present } from "./_roster.ts";

export interface BackupSummary {
  keys: number;
  artifacts: number;
  volumes?: string[];
  /** The digests of releases that no node could supply, and such volumes with the reason. */
  missing: string[];
  /** Whether it was read without a quorum, and so may lack the last changes. */
  isStale: boolean;
  sha256: string;
}

export interface BackupHeader {
  format: typeof FORMAT;
  version: 1 | 2;
  keys: ClusterKeys;
  settings: Record<string, unknown>;
}

/** Encrypts a secret for a cluster with new keys. */
type Reseal = (secret: SealedSecret) => SealedSecret;
type Page = [key: string, value: string][];

const FORMAT = "groundwork platform backup";
const PAGE_KEYS = 100;
const MAX_JSON_BYTES = 2 ** 28;
const QUORUM_WAIT_MS = 3_000;
const CONTENTS = /^(?:artifacts\/sha256-([\da-f]{64})|volumes\/(\w[\w.-]*))\.tar$/;
/** Keys about machines and what runs on them, which a restored cluster works out anew. */
const TRANSIENT = /^(?:members|nodes|replicas|status|reports|beats|leader|tokens)\//;

const headerOf = (path: string, sizeBytes: number) =>
  tarHeader({ path, kind: "file", sizeBytes, mode: 0o600, mtimeMs: systemClock.now() });

/** Writes a new private file, and flushes it. */
export async function saveFile(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  using file = await Deno.open(path, { write: true, createNew: true, mode: 0o600 });
  for await (const chunk of chunks) await writeAll(file, chunk);
  await file.sync();
}

async function hasHash(path: string, hex: string): Promise<boolean> {
  if (!fs.existsSync(path)) return false;
  const hash = createHash("sha256");
  for await (const chunk of fs.createReadStream(path)) hash.update(chunk);
  return hash.digest("hex") === hex;
}

/** Returns the path of an intact copy of an artifact: this node's, or another's, which it saves as `spool`. */
async function findArtifact(
  member: Member,
  others: Map<string, string>,
  digest: string,
  spool: string,
): Promise<string | undefined> {
  const hex = digest.slice("sha256:".length);
  const own = `${member.folder}/artifacts/sha256-${hex}.tar`;
  if (await hasHash(own, hex)) return own;
  for (const [name, address] of others) {
    // A node that is down costs one wait, not one for each artifact.
    const response = await member.fetch(name, address, `/artifacts/${digest}`)
      .catch(() => void others.delete(name));
    fs.rmSync(spool, { force: true });
    if (response?.ok) await saveFile(spool, response.body!);
    else await response?.body?.cancel();
    if (await hasHash(spool, hex)) return spool;
  }
}

async function fetchVolume(
  member: Member,
  node: string,
  members: Members,
  name: string,
  spool: string,
): Promise<void> {
  const { host = "", port = 0 } = members[node] ?? {};
  const response = await member.fetch(node, authorityOf(host, port), `/copies/${name}`);
  if (!response.ok) throw new Error(await response.text());
  fs.rmSync(spool, { force: true });
  await saveFile(spool, response.body!);
}

async function* hashed(chunks: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

/** Reads all keys below the prefix at one revision, before a slow reader could let that be compacted. */
async function readState(
  { etcd, prefix }: Member,
): Promise<
  {
    pages: Buffer[];
    keyCount: number;
    digests: Set<string>;
    homes: Map<string, string>;
    isStale: boolean;
  }
> {
  const probe = (serializable: boolean) => {
    const request = { key: Buffer.from(prefix), serializable };
    return etcd.call("KV", "range", request, { timeoutMs: QUORUM_WAIT_MS }, true);
  };
  const current = await probe(false).catch(() => undefined);
  const isStale = current === undefined;
  const { revision } = (current ?? await probe(true)).header;
  const options = { revision, serializable: isStale, limit: PAGE_KEYS };
  // As JSON in buffers, which are not on the heap.
  const pages: Buffer[] = [];
  let keyCount = 0;
  const digests = new Set<string>();
  const homes = new Map<string, string>();
  for (let from = prefix;;) {
    // "0" follows the slash that ends the prefix.
    const entries = await etcd.list({ from, to: `${prefix.slice(0, -1)}0` }, options);
    if (entries.length === 0) return { pages, keyCount, digests, homes, isStale };
    // A key with a lease stands for a running process. Restored without it, a lock would be held for ever.
    const page: Page = entries.filter(({ lease }) => lease === 0n).map(({ name, value }) => [
      name.slice(prefix.length),
      Buffer.from(value).toString("base64"),
    ]);
    pages.push(Buffer.from(JSON.stringify(page)));
    keyCount += page.length;
    for (const entry of entries.filter(({ name }) => name.startsWith(`${prefix}releases/`))) {
      for (const { digest } of artifactsOf(entry.json() as Release)) digests.add(digest);
    }
    for (const entry of entries.filter(({ name }) => name.startsWith(`${prefix}volumes/`))) {
      homes.set(entry.name.split("/").at(-1)!, (entry.json() as Volume).node);
    }
    from = `${entries.at(-1)!.name}\0`;
  }
}

/** Makes the backup of a node's cluster. Without a quorum, it takes what the node's etcd has. */
export async function streamBackup(
  member: Member,
  { keys, settings, members }: NodeFile,
): Promise<ReadableStream<Uint8Array>> {
  const { pages, keyCount, digests, homes, isStale } = await readState(member).catch((cause) => {
    throw new PlatformError("unavailable", `Cannot read the state: ${cause.message}`, { cause });
  });
  const others = new Map(
    present(members).filter(([name]) => name !== member.name)
      .map(([name, { host, port }]) => [name, authorityOf(host, port)]),
  );
  const hash = createHash("sha256");
  function json(path: string, value: unknown): Uint8Array {
    const bytes = value instanceof Buffer ? value : Buffer.from(JSON.stringify(value));
    if (path !== "end.json") hash.update(bytes);
    return Buffer.concat([headerOf(path, bytes.length), bytes, tarPadding(bytes.length)]);
  }
  async function* archive(): AsyncGenerator<Uint8Array> {
    yield json("backup.json", { format: FORMAT, version: 2, keys, settings });
    for (const [number, page] of pages.entries()) yield json(`state/${number}.json`, page);
    const missing: string[] = [];
    const volumes: string[] = [];
    let artifacts = 0;
    const spool = `${member.folder}/backup-${randomUUID()}.temp`;
    try {
      for (const digest of digests) {
        const path = await findArtifact(member, others, digest, spool);
        if (path === undefined) {
          missing.push(digest);
          continue;
        }
        const { size } = fs.statSync(path);
        yield headerOf(`artifacts/${digest.replace(":", "-")}.tar`, size);
        yield* fs.createReadStream(path);
        yield tarPadding(size);
        artifacts++;
      }
      for (const [name, node] of homes) {
        try {
          await fetchVolume(member, node, members, name, spool);
        } catch (error) {
          missing.push(`the volume ${name} (${messageOf(error)})`);
          continue;
        }
        const { size } = fs.statSync(spool);
        yield headerOf(`volumes/${name}.tar`, size);
        yield* hashed(fs.createReadStream(spool), hash);
        yield tarPadding(size);
        volumes.push(name);
      }
    } finally {
      fs.rmSync(spool, { force: true });
    }
    const counts = { keys: keyCount, artifacts, volumes };
    yield json("end.json", { ...counts, missing, isStale, sha256: hash.digest("hex") });
    yield tarEnd();
  }
  return ReadableStream.from(archive());
}

interface Sink {
  page?(page: Page): Promise<void>;
  volume?(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  artifact?(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/** Reads a backup to its end, and throws if any part of it is damaged. */
export async function readBackup(
  path: string,
  sink: Sink = {},
): Promise<{ header: BackupHeader; summary: BackupSummary }> {
  const refuse = (reason: string) =>
    new PlatformError("invalid_argument", `Cannot use the backup ${path}: ${reason}`);
  const reader = new TarReader((await Deno.open(path)).readable);
  const hash = createHash("sha256");
  let header: BackupHeader | undefined;
  try {
    for (let entry; (entry = await reader.next()) !== undefined;) {
      const [, hex, volume] = header && CONTENTS.exec(entry.path) || [];
      if (hex || volume) {
        const own = createHash("sha256");
        const chunks = hashed(reader.contents(), hex ? own : hash);
        await (hex ? sink.artifact?.(entry.path, chunks) : sink.volume?.(volume!, chunks));
        for await (const _ of chunks);
        if (volume || own.digest("hex") === hex) continue;
        break;
      }
      if (entry.sizeBytes > MAX_JSON_BYTES) break;
      const bytes = Buffer.concat(await Array.fromAsync(reader.contents()));
      const value = JSON.parse(bytes.toString());
      if (header === undefined) {
        if (value?.format !== FORMAT) break;
        if (value.version !== 1 && value.version !== 2) throw refuse("it is of a newer version");
        header = value;
      } else if (entry.path === "end.json") {
        if (value?.sha256 === hash.digest("hex")) return { header, summary: value };
        break;
      } else await sink.page?.(value);
      hash.update(bytes);
    }
  } catch (error) {
    if (!(error instanceof TarError || error instanceof SyntaxError)) throw error;
  } finally {
    await reader.cancel();
  }
  throw refuse(header ? "it is damaged or cut off" : "it is not a backup of a cluster");
}

/** If a backup does not say which volumes have data, all are taken to have some. */
function restored(key: string, value: Buffer, reseal?: Reseal): Uint8Array | string {
  if (reseal && key.startsWith("releases/")) {
    const release: Release = JSON.parse(value.toString());
    return JSON.stringify({ ...release, secrets: release.secrets.map(reseal) });
  }
  if (!key.startsWith("volumes/")) return value;
  return JSON.stringify({ ...JSON.parse(value.toString()), isMade: true });
}

/** Writes a backup's applications to etcd, and its artifacts and volumes to a node's folder. */
export async function loadBackup(
  path: string,
  folder: string,
  etcd: EtcdClient,
  prefix: string,
  reseal?: Reseal,
): Promise<void> {
  const { unpackVolume } = await import("../host/host.ts");
  makePrivateFolder(`${folder}/artifacts`);
  await readBackup(path, {
    async page(page) {
      // Not in a transaction, since a page of large releases is more than etcd takes in a request.
      const kept = page.filter(([key]) =>
        !TRANSIENT.test(key) && !(reseal && key.startsWith("acme/"))
      );
      await Promise.all(
        kept.map(([key, value]) =>
          etcd.put(prefix + key, restored(key, Buffer.from(value, "base64"), reseal))
        ),
      );
    },
    volume: (name, chunks) => unpackVolume(folder, name, ReadableStream.from(chunks)),
    async artifact(name, chunks) {
      const temporary = `${folder}/restore.temp`;
      fs.rmSync(temporary, { force: true });
      await saveFile(temporary, chunks);
      replaceFile(temporary, `${folder}/${name}`);
    },
  });
  syncFolder(`${folder}/artifacts`);
}
