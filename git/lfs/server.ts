/**
 * The server of the Git LFS API: batches, basic transfers and locks (git-lfs, docs/api).
 *
 * Locks are a JSON array in `lfs/locks.json` of the repository.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { readTextIfAny, stat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { LockFile } from "../lock_file.ts";
import { isHex } from "../objects/objects.ts";
import { userOf } from "../transport/access_rules.ts";
import { lfsObjectStream, readJson, receiveLfsObject } from "./client.ts";
import { hasLfsObject, LFS_MEDIA_TYPE, lfsObjectPath } from "./pointer.ts";

const MAX_BATCH_OBJECTS = 10_000;
const MAX_LOCKS = 10_000;
const MAX_PATH_LENGTH = 4096;

/** A lock on a path. */
export interface LfsLock {
  id: string;
  path: string;
  locked_at: string;
  owner: { name: string };
}

/** A request below `info/lfs/`. */
export interface LfsRequest {
  request: Request;
  /** The path below `info/lfs/`. */
  route: string;
  /** The URL of `info/lfs` as the client knows it. */
  endpoint: string;
  body: AsyncIterable<Uint8Array>;
  /** Checks access; returns the repository's directory, or the refusal. */
  open(write: boolean): Promise<ByteString | Response>;
}

type Fields = Record<string, unknown>;

function json(status: number, body: object): Response {
  return Response.json(body, { status, headers: { "content-type": LFS_MEDIA_TYPE } });
}

function batch(
  { endpoint }: LfsRequest,
  directory: ByteString,
  { operation, objects, hash_algo = "sha256" }: Fields,
): Response {
  if ((operation !== "upload" && operation !== "download") || !Array.isArray(objects)) {
    return json(422, { message: "Expected an operation and objects" });
  }
  if (hash_algo !== "sha256") return json(409, { message: "Only SHA-256 is supported" });
  if (objects.length > MAX_BATCH_OBJECTS) return json(413, { message: "Too many objects" });
  return json(200, {
    transfer: "basic",
    objects: objects.map((object) => {
      const { oid, size } = object ?? {};
      if (
        typeof oid !== "string" || !isHex(oid, 64) || !Number.isSafeInteger(size) || size < 0
      ) return { oid, size, error: { code: 422, message: "Invalid object" } };
      const present = hasLfsObject(directory, { oid, size });
      if (present === (operation === "download")) {
        return { oid, size, actions: { [operation]: { href: `${endpoint}/objects/${oid}` } } };
      }
      return present
        ? { oid, size }
        : { oid, size, error: { code: 404, message: "Object does not exist" } };
    }),
  });
}

function locking(
  { request, route }: LfsRequest,
  directory: ByteString,
  { path, force }: Fields,
): Response {
  const file = `${directory}/lfs/locks.json`;
  const isVerification = route === "locks/verify" && request.method !== "GET";
  using writing = request.method === "GET" || isVerification ? undefined : LockFile.takeIn(file);
  const locks: LfsLock[] = JSON.parse(decodeText(readTextIfAny(file) ?? "[]"));
  const name = userOf(request);
  const isOurs = (lock: LfsLock) => lock.owner.name === name;
  if (isVerification) {
    return json(200, {
      ours: locks.filter(isOurs),
      theirs: locks.filter((lock) => !isOurs(lock)),
    });
  }
  if (writing === undefined) {
    const query = new URL(request.url).searchParams;
    return json(200, {
      locks: locks.filter(({ id, path }) =>
        (query.get("id") || id) === id && (query.get("path") || path) === path
      ),
    });
  }
  const save = (status: number, lock: LfsLock, all: LfsLock[]): Response => {
    writing.write(encodeText(JSON.stringify(all)));
    writing.commit();
    return json(status, { lock });
  };
  if (route !== "locks") {
    const lock = locks.find(({ id }) => route === `locks/${id}/unlock`);
    if (lock === undefined) return json(404, { message: "No such lock" });
    return isOurs(lock) || force === true
      ? save(200, lock, locks.filter((one) => one !== lock))
      : json(403, { message: `Locked by ${lock.owner.name}` });
  }
  if (typeof path !== "string" || path === "" || path.length > MAX_PATH_LENGTH) {
    return json(422, { message: "Expected a path" });
  }
  const held = locks.find((lock) => lock.path === path);
  if (held !== undefined) {
    return json(409, { lock: held, message: `Already locked by ${held.owner.name}` });
  }
  if (locks.length >= MAX_LOCKS) return json(507, { message: "Too many locks" });
  const lock = {
    id: crypto.randomUUID(),
    path,
    locked_at: new Date(systemClock.now()).toISOString(),
    owner: { name },
  };
  return save(201, lock, [...locks, lock]);
}

/** Responds to a request of the LFS API. */
export async function serveLfs(call: LfsRequest): Promise<Response> {
  const { request: { method, headers }, route } = call;
  const oid = /^(?:GET|PUT) objects\/([0-9a-f]{64})$/.exec(`${method} ${route}`)?.[1];
  if (
    oid === undefined &&
    !/^(GET locks|POST (objects\/batch|locks(\/verify|\/[^/]+\/unlock)?))$/.test(
      `${method} ${route}`,
    )
  ) return json(404, { message: "Not found" });
  // No form of a web page can send this type.
  if (method === "POST" && !headers.get("content-type")?.startsWith(LFS_MEDIA_TYPE)) {
    return json(415, { message: `Expected ${LFS_MEDIA_TYPE}` });
  }
  try {
    const fields = method === "POST" ? await readJson<Fields>(call.body) : {};
    const directory = await call.open(
      route === "objects/batch" ? fields.operation === "upload" : method !== "GET",
    );
    if (typeof directory !== "string") return directory;
    if (oid === undefined) {
      return (route === "objects/batch" ? batch : locking)(call, directory, fields);
    }
    if (method === "PUT") {
      await receiveLfsObject(directory, { oid, size: Infinity }, call.body);
      return json(200, {});
    }
    const size = stat(lfsObjectPath(directory, oid))?.size;
    if (size === undefined) return json(404, { message: "Object does not exist" });
    return new Response(lfsObjectStream(directory, oid), {
      headers: { "content-type": "application/octet-stream", "content-length": String(size) },
    });
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    return error.code === "locked"
      ? json(503, { message: "Try again" })
      : json(error.code === "limit" ? 413 : 422, { message: error.message });
  }
}
