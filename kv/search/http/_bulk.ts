/** `_bulk`, which is carried out in batches while its body arrives. */
import { concat } from "@std/bytes";
import { stringifyExact } from "../_exact_json.ts";
import { type Call, type Context, decodeJson, type Endpoint, Reply } from "./_call.ts";
import { sourceParameter } from "./_documents.ts";
import { Failure, illegal, invalidRequest, toFailure, unsupported } from "./_failure.ts";
import { isObject, parseObject, readAll } from "./_reader.ts";
import { readSourceFilter } from "./_source.ts";
import {
  describe,
  type Item,
  newId,
  readConditions,
  readRefresh,
  readUpdate,
  writeAll,
} from "./_writing.ts";

type Action = Item & { name: string };

/** A shorter request is checked completely before anything is written, as Elasticsearch does with all. */
const BATCH_BYTES = 4 * 2 ** 20;
const NAMES = ["create", "delete", "index", "update"];
const encoder = new TextEncoder();

function readAction(text: string, line: number, call: Call): Action {
  const entries = Object.entries(parseObject(text)), [name = "", metadata] = entries[0] ?? [];
  if (entries.length !== 1 || !NAMES.includes(name) || !isObject(metadata)) {
    throw illegal(
      `Malformed action/metadata line [${line}], expected one of [${NAMES.join(", ")}] with an ` +
        `object but found [${name}]`,
    );
  }
  return readAll(`Action/metadata line ${line}`, metadata, (reader) => {
    const index = reader.string("_index") ?? call.path.index, id = reader.string("_id");
    if (index === undefined) throw invalidRequest("index is missing");
    if (id === undefined && (name === "delete" || name === "update")) {
      throw invalidRequest("id is missing");
    }
    // Updates are atomic, and the id alone decides where a document goes. Old shippers send a type.
    reader.ignore("retry_on_conflict", "routing", "_type");
    const isCreate = reader.choice("op_type", "index", "create") === "create" || name === "create";
    return {
      name,
      index,
      write: { id: id ?? newId(), conditions: readConditions(reader, isCreate) },
      requiresAlias: reader.boolean("require_alias") ?? call.parameters.boolean("require_alias"),
      source: name === "update"
        ? readSourceFilter(reader.any("_source")) ?? sourceParameter(call.parameters)
        : undefined,
    };
  }, "illegal_argument_exception");
}

class Bulk {
  readonly #call: Call;
  readonly #context: Context;
  readonly #written = new Set<string>();
  /** The items of the response, outside the heap. */
  readonly #parts: Uint8Array[] = [];
  #actions: Action[] = [];
  #actionBytes = 0;
  /** The action that waits for its second line. */
  #open: Action | undefined;
  #line = 0;
  #hasErrors = false;
  done = 0;

  constructor(call: Call, context: Context) {
    this.#call = call;
    this.#context = context;
  }

  #add(bytes: Uint8Array): void {
    const open = this.#open;
    this.#line++;
    this.#actionBytes += bytes.length + 1;
    this.#open = undefined;
    if (open?.name === "update") return readUpdate(parseObject(decodeJson(bytes)), open);
    if (open) {
      try {
        open.write.text = decodeJson(bytes).trim();
      } catch (error) {
        open.outcome = toFailure(error).json;
      }
      return;
    }
    const text = decodeJson(bytes);
    if (text.trim() === "") return;
    const action = readAction(text, this.#line, this.#call);
    this.#actions.push(action);
    if (action.name !== "delete") this.#open = action;
  }

  async #flush(): Promise<void> {
    const actions = this.#actions;
    if (actions.length === 0) return;
    await writeAll(actions, false, this.#context);
    const items = actions.map((action) => {
      const item = describe(action);
      if (item.error) this.#hasErrors = true;
      else this.#written.add(action.index);
      return `{"${action.name}":${stringifyExact(item)}}`;
    });
    const part = encoder.encode((this.done > 0 ? "," : "") + items);
    this.done += actions.length;
    this.#parts.push(part);
    this.#call.hold(part.length - this.#actionBytes);
    this.#actions = [];
    this.#actionBytes = 0;
  }

  async run(): Promise<Reply> {
    const call = this.#call, refresh = readRefresh(call.parameters);
    for await (const lines of call.lines()) {
      for (const line of lines) {
        this.#add(line);
        if (this.#actionBytes >= BATCH_BYTES && !this.#open) await this.#flush();
      }
    }
    if (this.#open) throw illegal(`The action on line [${this.#line}] has no document`);
    await this.#flush();
    if (this.done === 0) throw invalidRequest("no requests added");
    const indexes = refresh ? [...this.#written] : [];
    await this.#context.cluster.each(
      indexes,
      "maintain",
      (index) => ({ index, action: "_refresh" }),
    );
    const head = encoder.encode(`{"errors":${this.#hasErrors},"took":${call.tookMs},"items":[`);
    return new Reply(concat([head, ...this.#parts, encoder.encode("]}")]));
  }
}

export const bulk: Endpoint = async (call, context) => {
  const pipeline = call.parameters.string("pipeline") ?? "_none", job = new Bulk(call, context);
  if (pipeline !== "_none") throw unsupported(`the ingest pipeline [${pipeline}]`);
  try {
    return await job.run();
  } catch (error) {
    if (job.done === 0) throw error;
    const { status, error: { type, reason } } = toFailure(error);
    throw new Failure(status, type, `${reason} (the first ${job.done} actions were carried out)`);
  }
};
