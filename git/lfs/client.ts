/**
 * The client of the Git LFS API: batches and basic transfers (git-lfs, docs/api).
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, ByteWriter, encodeText } from "../_bytes.ts";
import { readPieces } from "../_files.ts";
import type { Config } from "../config.ts";
import { corrupt, GitError } from "../errors.ts";
import { mediaTypeOf, printable, wordsOf } from "../transport/http_explanation.ts";
import { HTTP_LIMITS } from "../transport/http_rules.ts";
import type { HttpRequest, HttpTransport } from "../transport/http_transport.ts";
import { FailedRequest, Retries, throwCause, throwLost } from "./_retries.ts";
import {
  hasLfsObject,
  LFS_MEDIA_TYPE,
  lfsObjectPath,
  LfsObjectWriter,
  type LfsPointer,
} from "./pointer.ts";

type Operation = "download" | "upload";

/** The headers that describe a body, and so may follow it to another host. */
const BODY_HEADERS = /^(?:accept|content-type)$/i;

/** Where a request goes. */
export interface LfsAction {
  href: string;
  header?: Record<string, string>;
  expires_in?: number;
  expires_at?: string;
}

interface BatchObject extends LfsPointer {
  authenticated?: boolean;
  error?: { message: string };
  actions?: Partial<Record<"download" | "upload" | "verify", LfsAction>>;
}

/** The response to a batch request. */
interface Batch {
  objects: BatchObject[];
  receivedMs: number;
}

/** Reads a JSON object of limited size. Throws `GitError` ("limit", "protocol"). */
export async function readJson<T>(body: AsyncIterable<Uint8Array> | null): Promise<Partial<T>> {
  const text = new ByteWriter();
  for await (const piece of body ?? []) {
    text.append(piece);
    if (text.length > HTTP_LIMITS.jsonBytes) {
      throw new GitError("limit", "the LFS message is too large");
    }
  }
  try {
    return { ...JSON.parse(new TextDecoder().decode(text.view()) || "{}") };
  } catch {
    throw new GitError("protocol", "the LFS message is not JSON");
  }
}

/** Stores an object from a stream, of which at most `size` bytes are taken. */
export async function receiveLfsObject(
  commonDir: ByteString,
  { oid, size }: LfsPointer,
  body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<void> {
  using writer = new LfsObjectWriter(commonDir);
  for await (const piece of body) {
    if (writer.write(piece) > size) throw new GitError("limit", `LFS object ${oid} is too large`);
  }
  writer.finish(oid);
}

/** An object as a stream, whose file is opened when it is first read. */
export function lfsObjectStream(commonDir: ByteString, oid: string): ReadableStream<Uint8Array> {
  return ReadableStream.from(
    readPieces(lfsObjectPath(commonDir, oid)).map((piece) => piece.slice()),
  );
}

/** The pieces of a response, in which a broken connection is a failed request. */
async function* piecesOf({ body }: Response): AsyncGenerator<Uint8Array> {
  try {
    yield* body ?? [];
  } catch (cause) {
    const message = encodeText(`LFS: the response broke off: ${(cause as Error).message}`);
    throwLost(new GitError("io", message, { cause }));
  }
}

/** The pieces of a download, which is also a failed request if it ends early. */
async function* piecesOfObject(
  response: Response,
  { oid, size }: LfsPointer,
): AsyncGenerator<Uint8Array> {
  let receivedBytes = 0;
  for await (const piece of piecesOf(response)) {
    receivedBytes += piece.length;
    yield piece;
  }
  if (receivedBytes >= size) return;

  const message = `LFS object ${oid} ended after ${receivedBytes} of ${size} bytes`;
  throw new FailedRequest(corrupt(message), response);
}

/** Returns the API's message about a refusal, or else the status with any other words. */
async function reasonOf(response: Response): Promise<string> {
  const words = await wordsOf(response);
  const status = `HTTP ${response.status}`;
  if (words === "") return status;
  return mediaTypeOf(response).endsWith("json") ? words : `${status}: ${words}`;
}

function hasExpired({ expires_in, expires_at }: LfsAction, receivedMs: number): boolean {
  // A server in Go that sets no limit may send zeros, which for a time is the year 1.
  const endMs = expires_in ? receivedMs + expires_in * 1000 : Date.parse(expires_at ?? "");
  return endMs > 0 && endMs <= systemClock.now();
}

function headerOf({ header }: LfsAction, name: string): string | undefined {
  return Object.entries(header ?? {}).find(([key]) => key.toLowerCase() === name)?.[1];
}

/** Whether an action has all that it needs to log in, in its URL or its headers. */
function isAuthenticated({ authenticated }: BatchObject, action: LfsAction): boolean {
  return authenticated === true || headerOf(action, "authorization") !== undefined;
}

/** Returns an object's entry. Throws `GitError` ("not_found") if the server refuses the object. */
function entryOf({ objects }: Batch, { oid }: LfsPointer, operation: Operation): BatchObject {
  const found = objects.find((object) => object?.oid === oid);
  if (found && !found.error && (operation === "upload" || found.actions?.download)) return found;

  const reason = printable(String(found?.error?.message ?? "not on the server"));
  throw new GitError("not_found", encodeText(`LFS object ${oid}: ${reason}`));
}

/** An LFS server. */
export class LfsClient {
  readonly #http: HttpTransport;
  readonly #endpoint: LfsAction;
  readonly #retries: Retries;

  constructor(http: HttpTransport, endpoint: LfsAction, config: Config, signal?: AbortSignal) {
    this.#http = http;
    this.#endpoint = endpoint;
    this.#retries = new Retries(config, signal);
  }

  /** Sends a request once, and follows redirects. Throws `FailedRequest`. */
  async #send({ href, header }: LfsAction, request: HttpRequest): Promise<Response> {
    let url = URL.parse(href);
    let headers = header ?? {};
    for (let hops = 0;; hops++) {
      if (url === null || !/^https?:$/.test(url.protocol)) {
        throw new GitError("unsafe", "an LFS address is not HTTP");
      }
      url.username = url.password = "";
      const response = await this.#http.transfer(url, { ...request, headers }).catch(throwLost);
      if (response.ok) return response;

      const text = encodeText(`LFS: ${await reasonOf(response)} (${url.origin}${url.pathname})`);
      const refusal = new GitError("refused", text);
      const location = response.headers.get("location");
      const next: URL | null = location === null ? null : URL.parse(location, url);
      if (next === null) throw new FailedRequest(refusal, response);
      const isDowngrade = url.protocol === "https:" && next.protocol !== "https:";
      if (isDowngrade || hops >= HTTP_LIMITS.lfsRedirects) throw refusal;

      if (next.origin !== url.origin) {
        const kept = Object.entries(headers).filter(([name]) => BODY_HEADERS.test(name));
        headers = Object.fromEntries(kept);
      }
      url = next;
    }
  }

  #sendJson(action: LfsAction, body?: object): Promise<Response> {
    const { href, header } = action;
    return this.#send(
      { href, header: { "accept": LFS_MEDIA_TYPE, "content-type": LFS_MEDIA_TYPE, ...header } },
      {
        isAuthenticated: headerOf(action, "authorization") !== undefined,
        method: body ? "POST" : "GET",
        ...(body && { makeBody: () => JSON.stringify(body) }),
      },
    );
  }

  async #call<T>(path: string, body?: object): Promise<Partial<T>> {
    const action = { ...this.#endpoint, href: `${this.#endpoint.href}/${path}` };
    return await readJson<T>(piecesOf(await this.#sendJson(action, body)));
  }

  /** Calls a path of the API: POST with a body, else GET. It may take a lock, so it is not retried. */
  call<T>(path: string, body?: object): Promise<Partial<T>> {
    return this.#call<T>(path, body).catch(throwCause);
  }

  #batch(operation: Operation, pointers: readonly LfsPointer[]): Promise<Batch> {
    return this.#retries.run("batch", async () => {
      const request = { operation, transfers: ["basic"], objects: pointers };
      const { objects } = await this.#call<Batch>("objects/batch", request);
      return { objects: Array.isArray(objects) ? objects : [], receivedMs: systemClock.now() };
    });
  }

  /** Moves objects between a repository and the server. Downloads are checked against their hash. */
  async transfer(
    operation: Operation,
    commonDir: ByteString,
    pointers: readonly LfsPointer[],
  ): Promise<void> {
    for (let at = 0; at < pointers.length; at += HTTP_LIMITS.batchObjects) {
      const some = pointers.slice(at, at + HTTP_LIMITS.batchObjects);
      const batch = await this.#batch(operation, some);
      for (const pointer of some) {
        await this.#retries.run("object", async (attempt) => {
          let entry = entryOf(batch, pointer, operation);
          const action = entry.actions?.[operation];
          // A new action is used whatever its date, since the server's clock may be behind ours.
          if (attempt > 0 || (action && hasExpired(action, batch.receivedMs))) {
            entry = entryOf(await this.#batch(operation, [pointer]), pointer, operation);
          }

          if (operation === "download") await this.#download(commonDir, pointer, entry);
          else await this.#upload(commonDir, pointer, entry);
        });
      }
    }
  }

  async #download(commonDir: ByteString, pointer: LfsPointer, entry: BatchObject): Promise<void> {
    const action = entry.actions!.download!;
    const request = { method: "GET", isAuthenticated: isAuthenticated(entry, action) };
    const response = await this.#send(action, request);
    await receiveLfsObject(commonDir, pointer, piecesOfObject(response, pointer));
  }

  async #upload(commonDir: ByteString, pointer: LfsPointer, entry: BatchObject): Promise<void> {
    const { upload: action, verify } = entry.actions ?? {};
    if (!action) return;
    if (!hasLfsObject(commonDir, pointer)) {
      throw new GitError(
        "not_found",
        `LFS object ${pointer.oid} is neither here nor on the server`,
      );
    }

    const isChunked = /chunked/i.test(headerOf(action, "transfer-encoding") ?? "");
    const header = { "content-type": "application/octet-stream", ...action.header };
    const response = await this.#send({ ...action, header }, {
      method: "PUT",
      isAuthenticated: isAuthenticated(entry, action),
      streamed: {
        sizeBytes: isChunked ? undefined : pointer.size,
        open: () => lfsObjectStream(commonDir, pointer.oid),
      },
    });
    await response.body?.cancel();

    if (!verify) return;
    await this.#retries.run("verify", async () => {
      await (await this.#sendJson(verify, pointer)).body?.cancel();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#http.close();
  }
}
