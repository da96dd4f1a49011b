/**
 * `_bulk`. Its body is read and checked before anything is written, so a request that is refused
 * has no effect. It is then carried out in batches, which bound the heap that it takes.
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

/** Splits the line of an action into the action's name and its metadata. */
function parseActionLine(text: string, line: number) {
  const [first, ...others] = Object.entries(parseObject(text));
  const [name = "", metadata] = first ?? [];

  // Like Elasticsearch it passes over further members, in which shippers count their attempts.
  const hasSecondAction = others.some(([other]) => NAMES.includes(other));
  if (hasSecondAction || !NAMES.includes(name) || !isObject(metadata)) {
    throw illegal(
      `Malformed action/metadata line [${line}], expected one of [${NAMES.join(", ")}] with an ` +
        `object but found [${name}]`,
    );
  }
  return { name, metadata };
}

function readAction(text: string, line: number, call: Call): Action {
  const { name, metadata } = parseActionLine(text, line);

  return readAll(`Action/metadata line ${line}`, metadata, (reader) => {
    const index = reader.string("_index") ?? call.path.index;
    const id = reader.string("_id");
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

/** Reads the line after an action. A faulty document, or a lack of room, fails only its item. */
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

function emptyBatch(): Batch {
  return { actions: [], sizeBytes: 0, isLast: false };
}

function isFull({ actions, sizeBytes }: Batch): boolean {
  return sizeBytes >= BATCH_BYTES || actions.length >= BATCH_ACTIONS;
}

/**
 * Reads a body into batches, each of which ends with a complete action.
 *
 * @param isCheck Passes over the documents whose faults would not fail the whole request.
 */
async function* batchesOf(
  chunks: AsyncIterable<Uint8Array> | Uint8Array[],
  call: Call,
  isCheck = false,
): AsyncGenerator<Batch> {
  let batch = emptyBatch();
  /** The action whose document is the next line. */
  let waiting: Action | undefined;
  let line = 0;

  for await (const lines of linesOf(chunks)) {
    for (const bytes of lines) {
      line++;
      batch.sizeBytes += bytes.length + 1;

      if (waiting !== undefined) {
        if (!isCheck || waiting.name === "update") readDocument(bytes, waiting);
        waiting = undefined;
      } else {
        const text = bytes.length < SMALL_JSON_BYTES ? decodeText(bytes) : decodeJson(bytes);
        if (text.trim() === "") continue;

        const action = readAction(text, line, call);
        batch.actions.push(action);
        if (action.name !== "delete") waiting = action;
      }

      if (waiting === undefined && isFull(batch)) {
        yield batch;
        batch = emptyBatch();
      }
    }
  }

  if (waiting !== undefined) throw illegal(`The action on line [${line}] has no document`);
  yield { ...batch, isLast: true };
}

/** Reads a body until it ends, or until more than `maxBytes` have arrived. */
async function readAhead(
  source: AsyncIterator<Uint8Array>,
  maxBytes: number,
): Promise<{ chunks: Uint8Array[]; isWhole: boolean }> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;

  while (sizeBytes <= maxBytes) {
    const next = await source.next();
    if (next.done) return { chunks, isWhole: true };

    chunks.push(next.value);
    sizeBytes += next.value.length;
  }
  return { chunks, isWhole: false };
}

/** Yields the chunks that were read ahead, letting go of each, and then the rest of the body. */
async function* resume(
  chunks: Uint8Array[],
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  while (chunks.length > 0) yield chunks.shift()!;
  yield* rest;
}

/** Yields the batches of a body that is in memory, once all of it is known to be well-formed. */
async function* checkedBatches(chunks: Uint8Array[], call: Call): AsyncGenerator<Batch> {
  let isChecked = false;

  for await (const batch of batchesOf(chunks, call)) {
    // Reading a body of only one batch has checked it already.
    if (!isChecked && !batch.isLast) {
      for await (const { actions } of batchesOf(chunks, call, true)) {
        await turnIfDue(actions.length);
      }
      isChecked = true;
    }
    yield batch;
  }
}

/** One request, and its response so far. */
class Bulk {
  readonly #call: Call;
  readonly #context: Context;
  readonly #writtenIndexes = new Set<string>();
  readonly #items: ResponseBody;
  #hasErrors = false;
  /** The number of actions that were carried out. */
  done = 0;

  constructor(call: Call, context: Context) {
    this.#call = call;
    this.#context = context;
    this.#items = new ResponseBody(call);
  }

  async run(): Promise<Reply> {
    const call = this.#call;
    const refresh = readRefresh(call.parameters);

    for await (const batch of this.#batches()) await this.#carryOut(batch);
    if (this.done === 0) throw invalidRequest("no requests added");

    await this.#context.cluster.each(
      refresh ? [...this.#writtenIndexes] : [],
      "maintain",
      (index) => ({ index, action: "_refresh" }),
    );

    const head = `{"errors":${this.#hasErrors},"took":${call.tookMs},"items":[`;
    return this.#items.add(["]}"]).reply(200, head);
  }

  async *#batches(): AsyncGenerator<Batch> {
    const call = this.#call;
    const source = call.chunks();
    const { chunks, isWhole } = await readAhead(source, this.#context.limits.maxPendingBytes / 2);
    if (isWhole) return yield* checkedBatches(chunks, call);

    // A body that would take most of `maxPendingBytes` cannot be held, so it is carried out while
    // it arrives.
    for await (const batch of batchesOf(resume(chunks, source), call)) {
      yield batch;
      call.hold(-batch.sizeBytes);
    }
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
      else this.#writtenIndexes.add(action.index);

      const comma = this.done > 0 ? "," : "";
      this.done++;
      this.#items.add([`${comma}{"${action.name}":${withSource(item, action)}}`]);
    }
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
