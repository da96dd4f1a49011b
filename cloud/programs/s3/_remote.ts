/** A bucket or an object on the server of an alias, and the requests to it. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { posix } from "node:path";
import { messageOf } from "../../../_internal/message_of.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import {
  encode,
  encodePath,
  parseXml,
  signedHeaders,
  writeXml,
  type XmlElement,
} from "../../../servers/s3/internal.ts";
import { Input } from "../_io.ts";
import type { Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { waitFor } from "../broker/wait_for.ts";
import { Failure } from "../errors.ts";
import { type Alias, findAlias, ownServer } from "./_aliases.ts";
import type { Content, Fields, Place } from "./_place.ts";

/** MinIO's client tries again for about as long, and set-up containers rely on that. */
const PATIENCE_MS = 10_000;
const FIRST_ERROR_STATUS = 300;
const NOT_FOUND = 404;
/** The fields of an object that its copy gets. */
const COPIED_FIELD = /^(?:content-|x-amz-meta-|cache-control$|expires$)/;

/** The server has refused a request. */
export class Refusal extends Failure {
  constructor(readonly status: number, readonly code: string, message: string) {
    super(message);
  }
}

/** Turns the refusal with a code or a status into `undefined`. */
export function unless<Result>(
  reason: string | number,
  result: Promise<Result>,
): Promise<Result | undefined> {
  return result.catch((error) => {
    if (error instanceof Refusal && [error.code, error.status].includes(reason)) return undefined;
    throw error;
  });
}

export interface RequestParts {
  readonly query?: Fields;
  readonly headers?: Fields;
  readonly body?: string | Content["body"];
}

/** A bucket, an object or a common prefix in a listing. */
export interface Entry {
  /** The whole key, or the name of the bucket. */
  readonly key: string;
  /** In ISO 8601. A common prefix has none. */
  readonly time: string | undefined;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly versionId: string | undefined;
}

function entryOf(element: XmlElement): Entry {
  return {
    key: element.textOf("Key") ?? element.textOf("Prefix") ?? element.textOf("Name")!,
    time: element.textOf("LastModified") ?? element.textOf("CreationDate"),
    sizeBytes: Number(element.textOf("Size") ?? 0),
    etag: element.textOf("ETag")?.replaceAll('"', "") ?? "",
    versionId: element.textOf("VersionId"),
  };
}

export async function readText({ body }: { body: AsyncIterable<Uint8Array> }): Promise<string> {
  return decode(await Input.from(body).readAll());
}

export class Remote implements Place {
  readonly #process: Process;
  readonly #alias: Alias;

  /** `bucket` is empty for the server itself, and `key` for a bucket. */
  constructor(process: Process, alias: Alias, readonly bucket = "", readonly key = "") {
    this.#process = process;
    this.#alias = alias;
  }

  /** Reads `ALIAS/BUCKET/KEY`. Returns nothing for the path of a file. */
  static find(process: Process, path: string): Remote | undefined {
    const [name = "", bucket, ...key] = path.split(/\/+/);
    const isFile = name === "" || name.startsWith(".") || process.files.stat(name) !== undefined;
    const alias = findAlias(process, name) ?? (isFile ? undefined : ownServer(process));
    return alias && new Remote(process, alias, bucket, key.join("/"));
  }

  static require(process: Process, path: string): Remote {
    const remote = Remote.find(process, path);
    if (remote === undefined) throw new Failure(`${path} does not begin with an alias`);
    return remote;
  }

  static requireBucket(process: Process, path: string): Remote {
    const remote = Remote.require(process, path);
    if (remote.bucket === "") throw new Failure(`${path} names no bucket`);
    return remote;
  }

  /** Returns another key, by default of the same bucket. */
  at(key: string, bucket: string = this.bucket): Remote {
    return new Remote(this.#process, this.#alias, bucket, key);
  }

  get name(): string {
    return posix.basename(this.key) || this.bucket;
  }

  child(path: string): Remote {
    if (this.bucket === "") {
      const [bucket, ...key] = path.split("/");
      return this.at(key.join("/"), bucket);
    }
    return this.at(this.key.replace(/(?<=[^/])$/, "/") + path);
  }

  async #exchange(method: string, parts: RequestParts): Promise<IncomingMessage> {
    const { guest, signal } = this.#process;
    const { host, port } = this.#alias;
    const endpoint = await waitFor(this.#process, () => guest.resolve(host, port), PATIENCE_MS);
    if (endpoint === undefined) throw new Error("no server listens there");

    const path = `/${encode(this.bucket)}${this.key === "" ? "" : `/${encodePath(this.key)}`}`;
    const url = new URL(`http://${authorityOf(endpoint.hostname, endpoint.port)}${path}`);
    if (url.pathname !== path) throw new Failure(`${this.key} has the segment . or ..`);
    url.search = String(new URLSearchParams(parts.query));
    const headers = this.#alias.accessKey === ""
      ? parts.headers
      : signedHeaders(this.#alias, method, url, parts.headers);

    const sent = request(url, { method, headers, agent: false, signal });
    const responded = once(sent, "response");
    // It may fail while the body is being written. After the response, an error ends that.
    responded.catch(() => {});
    sent.on("error", () => {});
    for await (const chunk of typeof parts.body === "string" ? [parts.body] : parts.body ?? []) {
      if (!sent.write(chunk)) await Promise.race([once(sent, "drain"), responded]);
    }
    sent.end();
    return (await responded)[0];
  }

  /**
   * Sends a request, and returns its response, whose body must be read.
   *
   * @throws {Refusal}
   */
  async open(
    method: string,
    parts: RequestParts = {},
  ): Promise<{ headers: Fields; body: AsyncIterable<Uint8Array> }> {
    const response = await this.#exchange(method, parts).catch((error) => {
      this.#process.signal.throwIfAborted();
      if (error instanceof Failure) throw error;
      throw new Failure(
        `cannot reach ${this.#alias.host}:${this.#alias.port}: ${messageOf(error)}`,
      );
    });
    const status = response.statusCode!;
    if (status < FIRST_ERROR_STATUS) return { headers: response.headers as Fields, body: response };

    const text = await readText({ body: response });
    const error = text.includes("<Error>") ? parseXml(text, "Error") : undefined;
    const message = error?.textOf("Message") ?? response.statusMessage!;
    throw new Refusal(status, error?.textOf("Code") ?? String(status), message);
  }

  /** Like `open()`, and returns the body as text. */
  async send(method: string, parts?: RequestParts): Promise<string> {
    return await readText(await this.open(method, parts));
  }

  /** Returns the header fields of the object or the bucket; nothing if it is missing. */
  async head(): Promise<Fields | undefined> {
    const response = await unless(NOT_FOUND, this.open("HEAD"));
    if (response !== undefined) await readText(response);
    return response?.headers;
  }

  async buckets(): Promise<Entry[]> {
    const root = parseXml(await this.send("GET"), "ListAllMyBucketsResult");
    return root.child("Buckets")!.children.map(entryOf);
  }

  async createBucket(region?: string): Promise<void> {
    const body = region && region !== "us-east-1"
      ? writeXml("CreateBucketConfiguration", { LocationConstraint: region })
      : "";
    await this.at("").send("PUT", { body });
  }

  /** Yields the pages of any of the bucket's listings. */
  async *pages(query: Fields): AsyncGenerator<XmlElement> {
    for (let position: Fields | undefined = {}; position !== undefined;) {
      const text = await this.at("").send("GET", { query: { ...query, ...position } });
      const page = parseXml(text, "ListBucketResult", "ListVersionsResult");
      yield page;
      position = positionAfter(page);
    }
  }

  /** Yields the objects and the common prefixes whose keys begin with its own. */
  async *list(isRecursive: boolean): AsyncGenerator<Entry> {
    const query = { "list-type": "2", prefix: this.key, delimiter: isRecursive ? "" : "/" };
    for await (const page of this.pages(query)) {
      yield* [...page.all("Contents"), ...page.all("CommonPrefixes")].map(entryOf);
    }
  }

  /** Yields the versions and the delete markers whose keys begin with its own. */
  async *versions(): AsyncGenerator<Entry> {
    for await (const page of this.pages({ versions: "", prefix: this.key })) {
      yield* [...page.all("Version"), ...page.all("DeleteMarker")].map(entryOf);
    }
  }

  isSameAs(other: Place): boolean {
    return other instanceof Remote && other.bucket === this.bucket && other.key === this.key &&
      other.#alias.host === this.#alias.host && other.#alias.port === this.#alias.port;
  }

  async isFile(): Promise<boolean> {
    return /[^/]$/.test(this.key) && await this.head() !== undefined;
  }

  async isFolder(): Promise<boolean> {
    if (this.key === "") return true;
    const first = await unless("AccessDenied", this.child("").list(false).next());
    return first?.done === false;
  }

  async *walk(): AsyncGenerator<string> {
    if (this.bucket === "") {
      for (const { key: bucket } of await this.buckets()) {
        for await (const path of this.child(bucket).walk()) yield `${bucket}/${path}`;
      }
      return;
    }

    const folder = this.child("");
    for await (const { key } of folder.list(true)) {
      if (!key.endsWith("/")) yield key.slice(folder.key.length);
    }
  }

  async digest(): Promise<string> {
    return (await this.head())?.["etag"]?.replaceAll('"', "") ?? "";
  }

  /** Without a key, the same request would list, create or delete the bucket. */
  #requireKey(): void {
    if (this.key === "") throw new Failure(`${this.bucket} is a bucket, and not an object`);
  }

  async read(): Promise<Content> {
    this.#requireKey();
    const { headers, body } = await this.open("GET");
    const copied = Object.entries(headers).filter(([name]) => COPIED_FIELD.test(name));
    return { headers: Object.fromEntries(copied), body };
  }

  async write(content: Content): Promise<void> {
    this.#requireKey();
    await this.send("PUT", content);
  }

  async remove(versionId?: string): Promise<void> {
    this.#requireKey();
    await this.send("DELETE", { query: versionId === undefined ? {} : { versionId } });
  }
}

/** Returns the parameters that ask for the next page of a listing, if there is one. */
function positionAfter(page: XmlElement): Fields | undefined {
  if (page.textOf("IsTruncated") !== "true") return undefined;

  const token = page.textOf("NextContinuationToken");
  if (token !== undefined) return { "continuation-token": token };
  const key = page.textOf("NextKeyMarker");
  if (key !== undefined) {
    return { "key-marker": key, "version-id-marker": page.textOf("NextVersionIdMarker") ?? "" };
  }
  return { marker: page.textOf("NextMarker") ?? page.all("Contents").at(-1)!.textOf("Key")! };
}
