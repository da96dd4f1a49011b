/** Makes a route send what the schemas of its responses output. */
import { messageOf } from "../../_internal/message_of.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import type { Context } from "../context.ts";
import { copyResponse, withWholeBody } from "../response/copy_response.ts";
import type { DeclaredJson } from "../response/json_text.ts";
import { fieldsOf } from "../response/text_response.ts";
import { responseOf } from "../routing/compose.ts";
import { bodyOf } from "../server/http1_response.ts";
import { isJsonSchema, JsonSchemaWriter } from "./_json_schema_writer.ts";
import { LibraryWriter } from "./_library_writer.ts";
import type { BodyWriter } from "./_body_writer.ts";
import type { ResponseSchemas } from "./types.ts";

// floor-ignore: a response's text is not a user's file
const BOM = /^\uFEFF/;
const JSON_TYPE = /^[^;]*[/+]json\s*(?:;|$)/i;

function createWriter(status: string, schema: StandardSchema): BodyWriter {
  try {
    return isJsonSchema(schema) ? new JsonSchemaWriter(schema) : new LibraryWriter(schema);
  } catch (cause) {
    throw new TypeError(
      `Cannot use validate(): the schema of the ${status} response ${messageOf(cause)}`,
      { cause },
    );
  }
}

function cannotSend(status: number, cause: unknown): TypeError {
  return new TypeError(`Cannot send the ${status} response: ${messageOf(cause)}`, { cause });
}

/** The declared responses of one route. */
export class DeclaredResponses {
  /** The writers by the keys of `responses`. A response without JSON has none. */
  readonly #writers = new Map<string, BodyWriter | undefined>();
  readonly #writersByStatus = new Map<number, BodyWriter | undefined>();
  /** The responses that a handler may return again, and whose transforms must not run twice. */
  readonly #written: WeakSet<Response> | undefined;

  /** @throws {TypeError} If a schema cannot keep undeclared or `writeOnly` values from being sent. */
  constructor(schemas: ResponseSchemas) {
    for (const [status, schema] of Object.entries(schemas)) {
      const hasJson = schema && typeof schema !== "string";
      this.#writers.set(status, hasJson ? createWriter(status, schema) : undefined);
    }

    const mayTransform = [...this.#writers.values()].some((each) => each instanceof LibraryWriter);
    if (mayTransform) this.#written = new WeakSet();
  }

  /**
   * Runs a handler, and returns its response with the schema's output as the body.
   *
   * @throws {TypeError} If the body breaks its schema, or is successful JSON without a schema.
   */
  async run(c: Context, handler: () => Response | Promise<Response>): Promise<Response> {
    const outer = c.declaredJson;
    const declared: DeclaredJson = c.declaredJson = { write: this.#write, response: undefined };
    let response: Response;
    try {
      response = responseOf(c, await handler());
    } finally {
      c.declaredJson = outer;
    }

    if (declared.response !== undefined) this.#written?.add(declared.response);
    if (response === declared.response || this.#written?.has(response)) return response;
    return await this.#rewrite(response, declared.whole);
  }

  #findWriter(status: number): BodyWriter | undefined {
    if (!this.#writersByStatus.has(status)) {
      const keys = [String(status), `${String(status)[0]}XX`];
      const key = keys.find((key) => this.#writers.has(key)) ?? "default";
      this.#writersByStatus.set(status, this.#writers.get(key));
    }
    return this.#writersByStatus.get(status);
  }

  readonly #write: DeclaredJson["write"] = (value, init) => {
    const status = typeof init === "number" ? init : init.status;
    if (status === undefined) return undefined;
    try {
      return this.#findWriter(status)?.writeNow(value);
    } catch (cause) {
      throw cannotSend(status, cause);
    }
  };

  /** Replaces a JSON body that `c.json()` has written whole, or that came from elsewhere. */
  async #rewrite(response: Response, whole: DeclaredJson["whole"]): Promise<Response> {
    const isJson = JSON_TYPE.test(fieldsOf(response).get("content-type") ?? "");
    if (!isJson || bodyOf(response) === null) return response;

    const writer = this.#findWriter(response.status);
    if (writer === undefined && !response.ok) return response;
    try {
      if (writer === undefined) throw new TypeError("the route declares no schema for it");

      const value = whole?.response === response ? whole.value : await readJson(response);
      const rewritten = withWholeBody(response, await writer.write(value));
      fieldsOf(rewritten).delete("content-length");
      return rewritten;
    } catch (cause) {
      throw cannotSend(response.status, cause);
    }
  }
}

async function readJson(response: Response): Promise<unknown> {
  const source = bodyOf(response);
  if (typeof source === "string") return JSON.parse(source.replace(BOM, ""));

  // The handler may return the same response again, and a plain copy would share its stream.
  const copy = source instanceof ReadableStream ? response.clone() : copyResponse(response);
  return await copy.json();
}
