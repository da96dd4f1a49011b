/**
 * `_bulk`. Its body is read and checked before anything is written, so a request that is refused has no
 * effect. It is then carried out in batches, which bound the heap that it takes.
 *
 * The exception is a body of more than half of `maxPendingBytes`, which the default limits rule
 * out. It is carried out while it arrives, and an error then says how many actions were carried
 * out.
 */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import {
  type Call,
  type Context,
  decodeJson,
  decodeText,
  type Endpoint,
  linesOf,
  type Reply,
  SMALL_JSON_BYTES,
} from "./_call.ts";
import { sourceParameter } from "./_documents.ts";
import { Failure, illegal, invalidRequest, overLimit, toFailure } from "./_failure.ts";
import { isObject, parseObject, readAll } from "./_reader.ts";
import { ResponseBody } from "./_response_body.ts";
import { readSourceFilter } from "./_source.ts";
import {
  describe,
  type Item,
  newId,
  readConditions,
  readRefresh,
  readUpdate,
  refreshNotice,
  withSource,
  writeAll,
} from "./_writing.ts";

type Action = Item & { name: string };

const BATCH_BYTES = 4 * 2 ** 20;
const BATCH_ACTIONS = 10_000;
const NAMES = ["create", "delete", "index", "update"];

function readAction(text: string, line: number, call: Call): Action {
  const entries = Object.entries(parseObject(text)), [name = "", metadata] = entries[0] ?? [];
  // Like Elasticsearch it passes over further members, in which shippers count their attempts.
  const hasSecond = entries.slice(1).some(([other]) => NAMES.includes(other));
  if (hasSecond || !NAMES.includes(name) || !isObject(metadata)) {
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
    // Updates are atomic. Old shippers send a type.
    reader.ignore("retry_on_conflict");
    if (call.dialect.version === undefined || call.dialect.hasTypes) reader.ignore("_type");
    const isCreate = reader.choice("op_type", "index", "create") === "create" || name === "create";
    return {
      name: name === "index" && isCreate ? "create" : name,
      index,
      write: { id: id ?? newId(), conditions: readConditions(reader, isCreate) },
      requiresAlias: reader.boolean("require_alias") ?? call.parameters.boolean("require_alias"),
      routing: reader.string("routing") ?? call.parameters.string("routing"),
      pipeline: reader.string("pipeline") ?? call.parameters.string("pipeline"),
      source: name === "update"
        ? readSourceFilter(reader.any("_source")) ?? sourceParameter(call.parameters)
        : undefined,
    };
  }, "illegal_argument_exception");
}

/** Reads the line behind an action. A fault of a document, or a lack of room, is that of its item. */
function readDocument(bytes: Uint8Array, action: Action): void {
  const isUpdate = action.name === "update";
  try {
    if (isUpdate) readUpdate(parseObject(decodeJson(bytes)), action);
    else action.write.text = decodeJson(bytes).trim();
  } catch (error) {
    const failure = toFailure(error);
    if (isUpdate && failure.status !== 429) throw error;
    action.outcome = failure.json;
  }
}

interface Batch {
  actions: Action[];
  sizeBytes: number;
  isLast: boolean;
}

/** @param isCheck Passes over the documents whose faults would not fail the whole request. */
async function* batchesOf(
  chunks: AsyncIterable<Uint8Array> | Uint8Array[],
  call: Call,
  isCheck = false,
): AsyncGenerator<Batch> {
  let batch: Batch = { actions: [], sizeBytes: 0, isLast: false };
  /** The action that waits for its second line. */
  let open: Action | undefined;
  let line = 0;
  for await (const lines of linesOf(chunks)) {
    for (const bytes of lines) {
      line++;
      batch.sizeBytes += bytes.length + 1;
      if (open === undefined) {
        const text = bytes.length < SMALL_JSON_BYTES ? decodeText(bytes) : decodeJson(bytes);
        if (text.trim() === "") continue;
        open = readAction(text, line, call);
        batch.actions.push(open);
        if (open.name !== "delete") continue;
      } else if (!isCheck || open.name === "update") readDocument(bytes, open);
      open = undefined;
      if (batch.sizeBytes < BATCH_BYTES && batch.actions.length < BATCH_ACTIONS) continue;
      yield batch;
      batch = { actions: [], sizeBytes: 0, isLast: false };
    }
  }
  if (open) throw illegal(`The action on line [${line}] has no document`);
  yield { ...batch, isLast: true };
}

class Bulk {
  readonly #call: Call;
  readonly #context: Context;
  readonly #written = new Set<string>();
  readonly #items: ResponseBody;
  #hasErrors = false;
  done = 0;

  constructor(call: Call, context: Context) {
    this.#call = call;
    this.#context = context;
    this.#items = new ResponseBody(call);
  }

  async #carryOut({ actions, sizeBytes }: Batch): Promise<void> {
    const { pendingBytes } = this.#context;
    this.#call.hasTakenEffect = true;
    if (pendingBytes.used - sizeBytes > pendingBytes.size) {
      const { json } = overLimit("maxPendingBytes");
      for (const action of actions) action.outcome ??= json;
    }
    await writeAll(actions, false, this.#context);
    const notice = refreshNotice(this.#call.parameters);
    for (const action of actions) {
      const item = describe(action, this.#call.dialect, notice);
      if (item.error) this.#hasErrors = true;
      else this.#written.add(action.index);
      const comma = this.done++ > 0 ? "," : "";
      this.#items.add([`${comma}{"${action.name}":${withSource(item, action)}}`]);
    }
  }

  /** A body that would take most of `maxPendingBytes` cannot be held, and is carried out while it arrives. */
  async *#batches(): AsyncGenerator<Batch> {
    const call = this.#call, source = call.chunks(), chunks: Uint8Array[] = [];
    let sizeBytes = 0, isWhole = false;
    while (!isWhole && sizeBytes <= this.#context.limits.maxPendingBytes / 2) {
      const { value, done = false } = await source.next();
      isWhole = done;
      if (!done) chunks.push(value);
      sizeBytes += value?.length ?? 0;
    }
    async function* all(): AsyncGenerator<Uint8Array> {
      if (isWhole) return yield* chunks;
      while (chunks.length > 0) yield chunks.shift()!;
      yield* source;
    }
    for await (const batch of batchesOf(all(), call)) {
      if (isWhole && this.done === 0 && !batch.isLast) {
        for await (const { actions } of batchesOf(chunks, call, true)) {
          await turnIfDue(actions.length);
        }
      }
      yield batch;
      if (!isWhole) call.hold(-batch.sizeBytes);
    }
  }

  async run(): Promise<Reply> {
    const call = this.#call, refresh = readRefresh(call.parameters);
    for await (const batch of this.#batches()) await this.#carryOut(batch);
    if (this.done === 0) throw invalidRequest("no requests added");
    const indexes = refresh ? [...this.#written] : [];
    await this.#context.cluster.each(
      indexes,
      "maintain",
      (index) => ({ index, action: "_refresh" }),
    );
    const head = `{"errors":${this.#hasErrors},"took":${call.tookMs},"items":[`;
    return this.#items.add(["]}"]).reply(200, head);
  }
}

export const bulk: Endpoint = async (call, context) => {
  const job = new Bulk(call, context);
  try {
    return await job.run();
  } catch (error) {
    if (job.done === 0) throw error;
    const { status, error: { type, reason } } = toFailure(error);
    throw new Failure(status, type, `${reason} (the first ${job.done} actions were carried out)`);
  }
};
