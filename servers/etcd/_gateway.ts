/** The services as JSON over HTTP, as etcd's gateway has them: for curl, and for programs such as Patroni. */
import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { activeSpan, inServerSpan } from "../../_internal/trace/tracer.ts";
import { clientCertificateOf, type ConnectionInfo } from "../../web/http2/mod.ts";
import { GrpcError, status } from "../../rpc/grpc/mod.ts";
import type { MessageType } from "../../rpc/protobuf/mod.ts";
import type { AnyMessage } from "./_messages.ts";
import type { Backend } from "./_backend.ts";
import { commonNameOf, type Dispatcher } from "./_dispatcher.ts";
import { etcdError } from "./_errors.ts";

/** Paths below `/v3/`, with service and method. */
const ROUTES: Record<string, [service: string, method: string]> = {
  "kv/range": ["KV", "range"],
  "kv/put": ["KV", "put"],
  "kv/deleterange": ["KV", "deleteRange"],
  "kv/txn": ["KV", "txn"],
  "kv/compaction": ["KV", "compact"],
  "watch": ["Watch", "watch"],
  "lease/grant": ["Lease", "leaseGrant"],
  "lease/revoke": ["Lease", "leaseRevoke"],
  "kv/lease/revoke": ["Lease", "leaseRevoke"],
  "lease/keepalive": ["Lease", "leaseKeepAlive"],
  "lease/timetolive": ["Lease", "leaseTimeToLive"],
  "kv/lease/timetolive": ["Lease", "leaseTimeToLive"],
  "lease/leases": ["Lease", "leaseLeases"],
  "kv/lease/leases": ["Lease", "leaseLeases"],
  "cluster/member/add": ["Cluster", "memberAdd"],
  "cluster/member/remove": ["Cluster", "memberRemove"],
  "cluster/member/update": ["Cluster", "memberUpdate"],
  "cluster/member/list": ["Cluster", "memberList"],
  "cluster/member/promote": ["Cluster", "memberPromote"],
  "maintenance/alarm": ["Maintenance", "alarm"],
  "maintenance/status": ["Maintenance", "status"],
  "maintenance/defragment": ["Maintenance", "defragment"],
  "maintenance/hash": ["Maintenance", "hashKV"],
  "maintenance/snapshot": ["Maintenance", "snapshot"],
  "maintenance/transfer-leadership": ["Maintenance", "moveLeader"],
  "auth/enable": ["Auth", "authEnable"],
  "auth/disable": ["Auth", "authDisable"],
  "auth/authenticate": ["Auth", "authenticate"],
  "auth/user/add": ["Auth", "userAdd"],
  "auth/user/get": ["Auth", "userGet"],
  "auth/user/list": ["Auth", "userList"],
  "auth/user/delete": ["Auth", "userDelete"],
  "auth/user/changepw": ["Auth", "userChangePassword"],
  "auth/user/grant": ["Auth", "userGrantRole"],
  "auth/user/revoke": ["Auth", "userRevokeRole"],
  "auth/role/add": ["Auth", "roleAdd"],
  "auth/role/get": ["Auth", "roleGet"],
  "auth/role/list": ["Auth", "roleList"],
  "auth/role/delete": ["Auth", "roleDelete"],
  "auth/role/grant": ["Auth", "roleGrantPermission"],
  "auth/role/revoke": ["Auth", "roleRevokePermission"],
  "lock/lock": ["Lock", "lock"],
  "lock/unlock": ["Lock", "unlock"],
  "election/campaign": ["Election", "campaign"],
  "election/proclaim": ["Election", "proclaim"],
  "election/leader": ["Election", "leader"],
  "election/observe": ["Election", "observe"],
  "election/resign": ["Election", "resign"],
};

/** gRPC's codes as statuses of HTTP; 500 for the others. */
const HTTP_STATUS: Record<number, number> = {
  [status.INVALID_ARGUMENT]: 400,
  [status.DEADLINE_EXCEEDED]: 408,
  [status.NOT_FOUND]: 404,
  [status.ALREADY_EXISTS]: 409,
  [status.PERMISSION_DENIED]: 403,
  [status.UNAUTHENTICATED]: 401,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.FAILED_PRECONDITION]: 412,
  [status.OUT_OF_RANGE]: 400,
  [status.UNIMPLEMENTED]: 501,
  [status.UNAVAILABLE]: 503,
};

function errorBody(error: unknown): { body: AnyMessage; httpStatus: number } {
  const code = error instanceof GrpcError ? error.code : status.UNKNOWN;
  const text = error instanceof GrpcError ? error.details : (error as Error).message;
  return { body: { error: text, message: text, code }, httpStatus: HTTP_STATUS[code] ?? 500 };
}

const JSON_HEADERS = { "content-type": "application/json" };
const RESULT_LINE: [string, string] = ['{"result":', "}\n"];
/** JSON with base 64 is longer than the request that it stands for. */
const JSON_EXPANSION = 4;

/** Cuts a body into the JSON objects that follow each other in it. */
async function* readObjects(
  body: ReadableStream<Uint8Array> | null,
  maxLength: number,
): AsyncGenerator<string> {
  if (body === null) return;
  let text = "";
  let depth = 0;
  let inText = false;
  let at = 0;
  for await (const chunk of body.pipeThrough(new TextDecoderStream() as AnyMessage)) {
    text += chunk;
    if (text.length > maxLength) throw etcdError("request is too large");
    for (; at < text.length; at++) {
      const character = text[at];
      if (inText) {
        if (character === "\\") at++;
        else if (character === '"') inText = false;
      } else if (character === '"') inText = true;
      else if (character === "{") depth++;
      else if (character === "}" && --depth === 0) {
        yield text.slice(0, at + 1);
        text = text.slice(at + 1);
        at = -1;
      }
    }
  }
  if (text.trim() !== "") throw new GrpcError(status.INVALID_ARGUMENT, "unexpected EOF");
}

function checkEnumNames(type: MessageType, json: object): void {
  for (const [name, given] of Object.entries(json)) {
    const field = type.field(name);
    for (const value of [given].flat()) {
      if (field?.message && value !== null) checkEnumNames(field.message, value);
      if (field?.enum && typeof value === "string" && field.enum.values[value] === undefined) {
        throw new Error(`unknown value ${JSON.stringify(value)} for enum ${field.enum.fullName}`);
      }
    }
  }
}

/** Ignores unknown fields, but not an unknown name in an enum: that would be read as the enum's first value. */
function readRequest(type: MessageType, text: string): AnyMessage {
  try {
    return type.fromJsonString(text);
  } catch {
    // This comes first because it limits the depth.
    const request = type.fromJsonString(text, { ignoreUnknown: true });
    checkEnumNames(type, JSON.parse(text));
    return request;
  }
}

/** A larger response is written in pieces: its base 64 might not fit on the heap. */
const PIECE_BYTES = 256 * 1024;
const OBJECT_BYTES = 64;

/** Returns what is left of a number of bytes after a value. It stops counting below 0. */
function spend(value: unknown, leftBytes: number): number {
  if (value instanceof Uint8Array) return leftBytes - value.length;
  if (typeof value !== "object" || value === null) return leftBytes;
  leftBytes -= OBJECT_BYTES;
  for (const part of Array.isArray(value) ? value : Object.values(value)) {
    if (leftBytes < 0) break;
    leftBytes = spend(part, leftBytes);
  }
  return leftBytes;
}

function sizeOfMessage(message: AnyMessage): number {
  return Number.MAX_SAFE_INTEGER - spend(message, Number.MAX_SAFE_INTEGER);
}

function isLarge(message: AnyMessage): boolean {
  return spend(message, PIECE_BYTES) < 0;
}

function toJsonText(type: MessageType, message: AnyMessage): string {
  return JSON.stringify(type.toJson(message, { protoNames: true }));
}

function* textsOf(type: MessageType, message: AnyMessage): Generator<string> {
  if (!isLarge(message)) return yield toJsonText(type, message);
  const large = type.fields.filter((field) => field.message && isLarge(message[field.localName]));
  const rest = { ...message };
  for (const { localName } of large) delete rest[localName];
  const head = toJsonText(type, rest).slice(0, -1);
  yield head;
  for (const [index, field] of large.entries()) {
    yield `${index > 0 || head !== "{" ? "," : ""}"${field.name}":${field.repeated ? "[" : ""}`;
    for (const [place, item] of [message[field.localName]].flat().entries()) {
      if (place > 0) yield ",";
      yield* textsOf(field.message!, item);
    }
    if (field.repeated) yield "]";
  }
  yield "}";
}

/** Yields the bytes of a message's JSON, between two texts. */
function* jsonPieces(
  type: MessageType,
  message: AnyMessage,
  [before, after] = ["", ""],
): Generator<Uint8Array> {
  const encoder = new TextEncoder();
  let piece = before;
  for (const text of textsOf(type, message)) {
    piece += text;
    if (piece.length < PIECE_BYTES) continue;
    yield encoder.encode(piece);
    piece = "";
  }
  yield encoder.encode(piece + after);
}

export class Gateway {
  readonly #backend: Backend;
  readonly #dispatcher: Dispatcher;

  constructor(backend: Backend, dispatcher: Dispatcher) {
    this.#backend = backend;
    this.#dispatcher = dispatcher;
  }

  /** Answers a request to a method; undefined where the path is none. */
  async fetch(request: Request, info: ConnectionInfo): Promise<Response | undefined> {
    const path = /^\/v3(?:alpha|beta)?\/(.+)$/.exec(new URL(request.url).pathname)?.[1];
    const route = path !== undefined && Object.hasOwn(ROUTES, path) ? ROUTES[path] : undefined;
    if (route === undefined) return undefined;
    if (request.method !== "POST") {
      return Response.json({ error: "Method Not Allowed", code: 12 }, { status: 501 });
    }
    const { tracer } = this.#backend.options;
    const caller = readTraceContext(request.headers) ?? activeSpan();
    const serve = () => this.#serve(route, request, info);
    // The HTTP server may have continued the trace already.
    if (tracer === undefined && (caller === undefined || activeSpan())) return await serve();
    const attributes = { "http.request.method": "POST", "http.route": `/v3/${path}` };
    return await inServerSpan(tracer, caller, `POST /v3/${path}`, attributes, async (span) => {
      const response = await serve();
      span.setAttributes({ "http.response.status_code": response.status });
      return response;
    });
  }

  async #serve(
    [service, method]: [string, string],
    request: Request,
    info: ConnectionInfo,
  ): Promise<Response> {
    const schema = this.#backend.api[service].method(method);
    const toRequest = (text: string) => {
      try {
        return readRequest(schema.input, text);
      } catch (error) {
        throw new GrpcError(status.INVALID_ARGUMENT, (error as Error).message);
      }
    };
    try {
      const cancelled = new AbortController();
      const context = await this.#dispatcher.admit(method, {
        token: request.headers.get("authorization") || undefined,
        commonName: commonNameOf(clientCertificateOf(info)),
        requiresLeader: request.headers.get("grpc-metadata-hasleader") === "true",
        signal: AbortSignal.any([request.signal, cancelled.signal]),
      });
      const { unary, streaming } = this.#dispatcher.services.get(service)!;
      const objects = readObjects(
        request.body,
        JSON_EXPANSION * this.#backend.limits.maxRequestBytes,
      );
      if (unary[method] !== undefined) {
        let first: string | undefined;
        for await (const text of objects) first ??= text;
        return this.#respond(schema.output, await unary[method](toRequest(first ?? "{}"), context));
      }
      const requests = async function* () {
        for await (const text of objects) yield toRequest(text);
      };
      return this.#stream(streaming![method]!(requests(), context), schema.output, cancelled);
    } catch (error) {
      const { body, httpStatus } = errorBody(error);
      return Response.json(body, { status: httpStatus });
    }
  }

  #respond(type: MessageType, message: AnyMessage): Response {
    if (!isLarge(message)) {
      return new Response(toJsonText(type, message), { headers: JSON_HEADERS });
    }
    const { reads } = this.#backend;
    const pieces = jsonPieces(type, message);
    let heldBytes = sizeOfMessage(message);
    reads.unsentBytes += heldBytes;
    const release = () => {
      reads.unsentBytes -= heldBytes;
      heldBytes = 0;
    };
    const body = new ReadableStream<Uint8Array>({
      pull(controller) {
        const { done, value } = pieces.next();
        if (!done) return controller.enqueue(value);
        release();
        controller.close();
      },
      cancel: release,
    });
    return new Response(body, { headers: JSON_HEADERS });
  }

  #stream(
    responses: AsyncIterable<AnyMessage>,
    type: MessageType,
    cancelled: AbortController,
  ): Response {
    const encoder = new TextEncoder();
    const iterator = (async function* () {
      for await (const message of responses) yield* jsonPieces(type, message, RESULT_LINE);
    })();
    const body = new ReadableStream<Uint8Array>({
      async pull(controller) {
        try {
          const { done, value } = await iterator.next();
          if (done) return controller.close();
          controller.enqueue(value);
        } catch (error) {
          if (cancelled.signal.aborted) return;
          const { body: { code, message }, httpStatus } = errorBody(error);
          const body = { grpc_code: code, http_code: httpStatus, message };
          controller.enqueue(encoder.encode(`${JSON.stringify({ error: body })}\n`));
          controller.close();
        }
      },
      async cancel() {
        cancelled.abort();
        await iterator.return();
      },
    });
    return new Response(body, { headers: JSON_HEADERS });
  }
}
