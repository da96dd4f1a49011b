/** Lets the body of the platform's own request be read again. */
import { EXACT_VALUES, isExactField } from "../forms/exact_values.ts";
import { invalidBody } from "./body_error.ts";
import {
  BodyReaders,
  CONTENT,
  type Content,
  contentOf,
  type Field,
  FIELDS,
  joined,
} from "./body_readers.ts";
import { copyRequest } from "./copy_request.ts";
import { mixerOf } from "./mix_in.ts";
import { parsedLimitOf, raiseParsedLimit } from "./parsed_limit.ts";

/** How the body is read, if not by the platform's own methods. */
interface Reading {
  /** Reads a clone, so that `fetch()` still takes the request afterwards. */
  readsClone?: boolean;
  readForm?(source: Response, limits: { textBytes: number }): Promise<FormData>;
}

interface Kept extends Reading {
  /** The request's methods as they were. */
  readonly base: Request;
  content?: Promise<Content>;
  bytes?: Uint8Array<ArrayBuffer>;
}

/** The errors with which our own streams have ended bodies. A browser reports each as "Failed to fetch". */
export const bodyFailures: WeakMap<Request, Error> = new WeakMap();

const KEPT = Symbol("kept");

type Keeping = Request & { [KEPT]: Kept };

class KeptBody {
  [CONTENT](this: Keeping): Promise<Content> {
    const kept = this[KEPT];
    return kept.content ??= kept.base.arrayBuffer.call(
      kept.readsClone ? kept.base.clone.call(this) : this,
    )
      .then(
        (buffer) => [kept.bytes = new Uint8Array(buffer)],
        (error) => Promise.reject(bodyFailures.get(this) ?? error),
      );
  }

  get bodyUsed(): boolean {
    const { base, content } = (this as unknown as Keeping)[KEPT];
    return content !== undefined || Reflect.get(base, "bodyUsed", this);
  }

  clone(this: Keeping): Request {
    const { base, bytes, readForm } = this[KEPT];
    const clone = bytes === undefined
      ? base.clone.call(this)
      : copyRequest(this, this.url, this.headers, bytes);
    return keepClone(clone, this, readForm && { readForm });
  }

  async [FIELDS](this: Keeping): Promise<readonly Field[]> {
    return [...await readSentForm(this)];
  }

  async formData(this: Keeping): Promise<FormData> {
    const form = await readSentForm(this);
    if (isExactField([EXACT_VALUES, form.get(EXACT_VALUES) ?? ""])) form.delete(EXACT_VALUES);
    return form;
  }
}

async function readSentForm(request: Keeping): Promise<FormData> {
  // The request can then still be passed on.
  request[KEPT].readsClone = true;
  const source = new Response(joined(await contentOf(request)), { headers: request.headers });
  return await (request[KEPT].readForm?.(source, { textBytes: parsedLimitOf(request) }) ??
    source.formData().catch((error) => Promise.reject(invalidBody(error))));
}

const mixIn = mixerOf(BodyReaders, KeptBody);

/** Returns the same request, which now keeps its body once that is read. */
export function keepBody(request: Request, reading?: Reading): Request {
  if (CONTENT in request) return request;
  (request as Keeping)[KEPT] = { ...reading, base: Object.getPrototypeOf(request) };
  mixIn(request);
  return request;
}

/** Returns a clone that decodes its body as the original does, and up to the same limit. */
export function keepClone(clone: Request, original: Request, reading?: Reading): Request {
  raiseParsedLimit(clone, parsedLimitOf(original));
  return keepBody(clone, reading);
}
