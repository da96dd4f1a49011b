/**
 * Reads a `Response` in the form in which it is sent.
 *
 * Its public interface costs more than the rest of a request: `body` makes a stream, `headers` a
 * sorted copy. Deno keeps a static body and the list of fields behind symbols; they are used where
 * a check at first use shows that they say what the public interface says, and only then.
 */
import { takeBody } from "../../_internal/net/take_body.ts";
import { isDecoded, isOfCodedBody } from "../response/decoded_response.ts";
import { TextResponse, type UnreadText } from "../response/text_response.ts";
import { FieldList } from "../request/field_list.ts";

/** A response as it goes out. */
export interface Outgoing {
  status: number;
  statusText: string;
  /** Names and values, in the order in which they are sent. */
  fields: readonly (readonly [name: string, value: string])[];
  /** The whole body, a stream of it, or nothing. */
  body: string | Uint8Array | ReadableStream<Uint8Array> | null;
  /** Where the bytes of this head may be kept: set if the fields are a content type and no more. */
  memo?: HeadMemo;
}

/** The bytes of a head up to the value of `Content-Length`, and what they were made for. */
export interface HeadMemo {
  readonly fields: Outgoing["fields"];
  status: number;
  dateLine: string;
  bytes: Uint8Array;
}

interface InnerResponse {
  status: number;
  statusMessage: string;
  headerList: [string, string][];
  body: null | {
    streamOrStatic: { body?: unknown; consumed?: boolean };
    source: unknown;
    length: unknown;
  };
}

/** The symbols behind which Deno keeps what a response holds. */
interface Symbols {
  inner: symbol;
  fastStatus: symbol;
  fastBody: symbol;
  fastKind: symbol;
  fastType: symbol;
}

type Slots = Record<symbol, unknown>;

function findSymbols(): Symbols | undefined {
  const symbols = Object.getOwnPropertySymbols(new Response("probe"));
  const find = (description: string) =>
    symbols.find((symbol) => symbol.description === description);
  const found = {
    inner: find("response"),
    fastStatus: find("serve fast status"),
    fastBody: find("serve fast body"),
    fastKind: find("serve fast header kind"),
    fastType: find("serve fast content type"),
  };
  return Object.values(found).includes(undefined) ? undefined : found as Symbols;
}

const PLAIN_TEXT = 1;
const STATED_TYPE = 2;

/** The fields of a content type that was used lately: few programs use more than a handful. */
const memos = new Map<string, HeadMemo>();
const MAX_MEMOS = 64;
const PLAIN_TEXT_MEMO = makeMemo("text/plain;charset=UTF-8");

function makeMemo(type: string): HeadMemo {
  return { fields: [["Content-Type", type]], status: 0, dateLine: "", bytes: new Uint8Array(0) };
}

function memoOfType(type: string): HeadMemo {
  let memo = memos.get(type);
  if (memo === undefined) {
    memo = makeMemo(type);
    if (memos.size >= MAX_MEMOS) memos.clear();
    memos.set(type, memo);
  }
  return memo;
}

function readFast(response: Response, symbols: Symbols): Outgoing | undefined {
  const slots = response as unknown as Slots;
  const kind = slots[symbols.fastKind];
  const { body: held } = slots[symbols.inner] as InnerResponse;
  // Read, teed or read in part: the fast slots do not say so, the inner body does.
  if (held !== null && held.streamOrStatic.consumed !== false) return undefined;
  if (kind === PLAIN_TEXT || kind === STATED_TYPE) {
    const body = slots[symbols.fastBody];
    const status = slots[symbols.fastStatus];
    if ((typeof body === "string" || body instanceof Uint8Array) && typeof status === "number") {
      const type = slots[symbols.fastType];
      if (kind === PLAIN_TEXT || typeof type === "string") {
        const memo = kind === PLAIN_TEXT ? PLAIN_TEXT_MEMO : memoOfType(type as string);
        return { status, statusText: "", fields: memo.fields, body, memo };
      }
    }
  }
  void response.headers; // makes Deno write out what it kept in the fast slots
  const inner = slots[symbols.inner] as InnerResponse;
  let body: Outgoing["body"] = null;
  if (inner.body !== null) {
    const source = inner.body.streamOrStatic;
    if (typeof source.body !== "string" && !(source.body instanceof Uint8Array)) return undefined;
    body = source.body;
  }
  return {
    status: inner.status,
    statusText: inner.statusMessage,
    fields: inner.headerList,
    body,
  };
}

/** Reads a response by its public interface only. */
export function readPublic(response: Response): Outgoing {
  if (response.bodyUsed) throw new TypeError("Cannot send a response whose body has been read");
  const fields = [...response.headers];
  return {
    status: response.status,
    statusText: response.statusText,
    fields: isDecoded(response) ? fields.filter(([name]) => !isOfCodedBody(name)) : fields,
    body: takeBody(response),
  };
}

/** Whether the symbols say of some responses what the public interface says of them. */
function areFaithful(symbols: Symbols): boolean {
  const make: (() => Response)[] = [
    () => new Response("text ä"),
    () => new Response("<p>", { headers: { "content-type": "text/html" } }),
    () => new Response("{}", { status: 201, headers: { "content-type": "a/b", "x-c": "d" } }),
    () => Response.json({ a: [1] }, { headers: { "x-e": "f" } }),
    () => new Response(new Uint8Array([1, 2])),
    () => new Response(null, { status: 404, statusText: "Gone fishing" }),
    () => Response.redirect("http://localhost/a"),
    () => {
      const response = new Response("changed");
      response.headers.set("content-type", "x/y");
      response.headers.append("set-cookie", "a=1");
      response.headers.append("set-cookie", "b=2");
      return response;
    },
  ];
  const view = ({ status, statusText, fields }: Outgoing) =>
    JSON.stringify([
      status,
      statusText,
      fields.map(([name, value]) => `${name.toLowerCase()}: ${value}`).toSorted(),
    ]);
  const bodies = ["text ä", "<p>", "{}", '{"a":[1]}', "\x01\x02", null, null, "changed"];
  return make.every((response, index) => {
    const fast = readFast(response(), symbols);
    if (fast === undefined || view(fast) !== view(readPublic(response()))) return false;
    const body = fast.body instanceof Uint8Array ? String.fromCharCode(...fast.body) : fast.body;
    return body === bodies[index];
  });
}

/** The ways to a response's content that this runtime has. */
interface Shortcuts {
  readonly deno: Symbols | undefined;
  readonly writesSlots: boolean;
  /** The symbol behind which Node.js 20 and 22 keep a response's body. */
  readonly nodeState: symbol | undefined;
}

let shortcuts: Shortcuts | undefined;

/** Runs at first use: workerd forbids making a response while a module loads. */
function findShortcuts(): Shortcuts {
  const symbols = findSymbols();
  const deno = symbols !== undefined && areFaithful(symbols) ? symbols : undefined;
  const writesSlots = deno !== undefined &&
    putFields(new Response(new Uint8Array(1)), [["a", "b"]], deno).headers.get("a") === "b";
  const nodeState = Object.getOwnPropertySymbols(new Response())
    .find((symbol) => symbol.description === "state");
  return { deno, writesSlots, nodeState };
}

/** Finds the whole body behind an unread stream, so that it can be sent with its length. */
function wholeBody(
  response: Response,
  slot: symbol | undefined,
): string | Uint8Array | undefined {
  if (slot === undefined || response.body?.locked) return undefined;
  const state = (response as unknown as Slots)[slot];
  const { source, length } = (state as { body?: { source?: unknown; length?: unknown } }).body ??
    {};
  // Reading a clone takes the bytes away.
  const isWhole = typeof source === "string" ||
    source instanceof Uint8Array && source.length === length;
  return isWhole ? source : undefined;
}

function readText(status: number, { body, contentType, headers }: UnreadText): Outgoing {
  if (headers !== undefined) {
    const fields = headers instanceof FieldList ? headers.toArray() : [...headers];
    return { status, statusText: "", fields, body };
  }
  const memo = memoOfType(contentType);
  return { status, statusText: "", fields: memo.fields, body, memo };
}

/**
 * Reads a response in the cheapest way that is faithful.
 *
 * @throws {TypeError} If its body has been read already.
 */
export function readResponse(response: Response): Outgoing {
  const unread = TextResponse.unread(response);
  if (unread !== undefined) return readText(response.status, unread);

  const { deno, nodeState } = shortcuts ??= findShortcuts();
  if (deno !== undefined && !(response instanceof TextResponse)) {
    const fast = readFast(response, deno);
    if (fast !== undefined) return fast;
  }
  const outgoing = readPublic(response);
  outgoing.body = wholeBody(response, deno?.inner ?? nodeState) ?? outgoing.body;
  return outgoing;
}

/** Whether Deno has made a stream of a whole body, since somebody has looked at `body`. */
export function isStreamedWhole(response: Response): boolean {
  const { deno } = shortcuts ??= findShortcuts();
  if (deno === undefined) return false;

  const { body } = (response as unknown as Slots)[deno.inner] as InnerResponse;
  return body?.streamOrStatic instanceof ReadableStream && !response.bodyUsed &&
    wholeBody(response, deno.inner) !== undefined;
}

/** A test that costs less than {@linkcode bodyOf}. Bun sends a body more slowly once it is looked at. */
export function mayHaveStream(response: Response): boolean {
  if (response instanceof TextResponse) return false;
  const { deno } = shortcuts ??= findShortcuts();
  if (deno === undefined) return !("Bun" in globalThis);

  const inner = (response as unknown as Slots)[deno.inner] as InnerResponse | undefined;
  return inner?.body?.streamOrStatic instanceof ReadableStream;
}

/** Whether this runtime's responses give their text or bytes back only as a stream. */
export function hidesWholeBodies(): boolean {
  const { deno, nodeState } = shortcuts ??= findShortcuts();
  return deno === undefined && nodeState === undefined;
}

/** Returns a response's body. Unlike `response.body`, it avoids making a stream of a whole one. */
export function bodyOf(response: Response): Outgoing["body"] {
  const unread = TextResponse.unread(response);
  if (unread !== undefined) return unread.body;
  return hidesWholeBodies() ? takeBody(response) : readResponse(response).body;
}

/** The length that a response states, -1 where it states none. */
export function statedLength({ fields }: Outgoing): number {
  // Most names differ in length, and need no string in lower case.
  const wanted = "content-length";
  const field = fields.find(([name]) =>
    name.length === wanted.length && name.toLowerCase() === wanted
  );
  return field === undefined ? -1 : Number(field[1]);
}

function putFields(response: Response, fields: Outgoing["fields"], { inner }: Symbols): Response {
  void response.headers; // ends the use of the fast slots
  const { headerList } = (response as unknown as Slots)[inner] as InnerResponse;
  for (const field of fields) headerList.push([field[0], field[1]]);
  return response;
}

/** Gives a new response fields that a parser has checked: `Headers` takes over 1 µs for each. */
export function withCheckedFields(response: Response, fields: Outgoing["fields"]): Response {
  const { deno, writesSlots } = shortcuts ??= findShortcuts();
  if (writesSlots) return putFields(response, fields, deno!);
  for (const [name, value] of fields) response.headers.append(name, value);
  return response;
}

function adopt(bytes: Uint8Array, init: ResponseInit | undefined, symbols: Symbols): Response {
  // A text is the only body for which the constructor allocates no buffer.
  const response = new Response("", init);
  void response.headers; // ends the use of the fast slots
  const { body, headerList } = (response as unknown as Slots)[symbols.inner] as InnerResponse;
  headerList.pop(); // the text's content type
  if (body !== null) {
    body.source = body.streamOrStatic.body = bytes;
    body.length = bytes.length;
  }
  return response;
}

/** Whether `adopt()` leaves every slot of a response as the constructor would. */
function adoptsFaithfully(symbols: Symbols): boolean {
  const bytes = new Uint8Array([1, 2]);
  const view = (response: Response) =>
    JSON.stringify([
      [...response.headers],
      Object.getOwnPropertySymbols(response).map((symbol) => Reflect.get(response, symbol)),
    ]);
  return [undefined, { status: 404, statusText: "Gone fishing" }]
    .every((init) => view(adopt(bytes, init, symbols)) === view(new Response(bytes, init)));
}

/** Checked apart from the other shortcuts, since only a proxy needs it. */
let adoptsBytes: boolean | undefined;

/**
 * Makes a response that owns the bytes and their whole buffer: its reader may change or detach them.
 * The constructor would copy them, which takes about 1 µs however few they are.
 */
export function responseOwning(
  bytes: Uint8Array<ArrayBuffer>,
  init: Pick<ResponseInit, "status" | "statusText"> | undefined,
): Response {
  const { deno, writesSlots } = shortcuts ??= findShortcuts();
  adoptsBytes ??= writesSlots && adoptsFaithfully(deno!);
  return adoptsBytes ? adopt(bytes, init, deno!) : new Response(bytes, init);
}

/** Whether responses are read by Deno's own slots here; for tests. */
export function readsSlots(): boolean {
  return findShortcuts().deno !== undefined;
}
