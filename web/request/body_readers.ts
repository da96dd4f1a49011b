/** Reading a request's body any number of times, in any form. */
import { concat } from "@std/bytes";
import { parseJson } from "../../_internal/exact_integer.ts";
import { invalidBody } from "./body_error.ts";
import { charsetOf, checkedText } from "./charset.ts";
import { checkParsedSize } from "./parsed_limit.ts";
import { requestField } from "./request_field.ts";

/**
 * A whole body, which nobody may change. It stays in the chunks in which it came, so that joining them
 * is the only copy that `bytes()` makes.
 */
export type Content = Uint8Array<ArrayBuffer>[];

/** The method that resolves to the {@linkcode Content}, the same each time. */
export const CONTENT = Symbol("content");

/** The method that resolves to the fields of a form, without the cost of a `FormData`. */
export const FIELDS = Symbol("fields");

/** One field of a form, as it was sent. */
export type Field = readonly [name: string, value: string | File];

/** Reads the fields of a request's form, in their order. */
export async function fieldsOf(request: Request): Promise<readonly Field[]> {
  const read = (request as { [FIELDS]?: () => Promise<readonly Field[]> })[FIELDS];
  return read === undefined ? [...await request.formData()] : await read.call(request);
}

const decoder = new TextDecoder();

/** Reads the body of any request or response. Node.js has `bytes()` only from 20.16. */
export async function contentOf(message: Body): Promise<Content> {
  if (CONTENT in message) return await (message as unknown as BodyReaders)[CONTENT]();
  return [new Uint8Array(await message.arrayBuffer())];
}

/** Returns the content in one piece, which must not be changed either. */
export function joined(content: Content): Uint8Array<ArrayBuffer> {
  return content.length === 1 ? content[0]! : concat(content);
}

/** A mixin with the methods of `Request` that read the body, for a request with {@linkcode CONTENT}. */
export abstract class BodyReaders {
  abstract readonly headers: Headers;
  abstract [CONTENT](): Promise<Content>;

  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return concat(await this[CONTENT]());
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    return concat(await this[CONTENT]()).buffer;
  }

  async text(): Promise<string> {
    const request = this as unknown as Request;
    checkParsedSize(request, Number(requestField(request, "content-length")));

    const bytes = joined(await this[CONTENT]());
    checkParsedSize(request, bytes.length);
    const charset = charsetOf(requestField(request, "content-type"));
    return checkedText(bytes, decoder.decode(bytes), charset);
  }

  async blob(): Promise<Blob> {
    const type = this.headers.get("content-type") ?? "";
    return new Blob(await this[CONTENT](), { type });
  }

  async json(options?: { bigint?: boolean }): Promise<unknown> {
    const text = await this.text();
    try {
      return options?.bigint === false ? JSON.parse(text) : parseJson(text);
    } catch (error) {
      throw invalidBody(error);
    }
  }
}
