/** The state of one call of generated code: its verdicts, and the evaluation that it can ask. */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Strictness } from "../_schema_assertions.ts";
import { JsonSchemaError, type SchemaDocuments } from "../_schema_documents.ts";
import { Evaluation, MAX_DEPTH } from "../_schema_evaluation.ts";

/** Well below the evaluation's limit, which thus still decides about deep values. */
export const MAX_COMPILED_DEPTH = 200;

/** A verdict is kept if it took more references than this. Keeping each would triple the time. */
const MAX_REPEATED_REFERENCES = 8;

/** Made once, since a stack trace costs more than most validations. */
const GIVEN_UP = new JsonSchemaError("too-deep", "The evaluation must decide");

type Test = (value: unknown, depth: number) => boolean;

/** Serves one call at a time, and forgets it at its end, since a value may change between calls. */
export class Run {
  readonly #documents: SchemaDocuments;
  readonly #strictness: Strictness;
  #evaluation: Evaluation | undefined;
  #verdicts: Map<Test, Map<unknown, boolean>> | undefined;
  /** The references that were followed. One whose verdict is kept counts once, with all inside it. */
  references = 0;

  constructor(documents: SchemaDocuments, strictness: Strictness) {
    this.#documents = documents;
    this.#strictness = strictness;
  }

  /** Judges the parts that the code has no test for. */
  get evaluation(): Evaluation {
    const maxDepth = MAX_DEPTH - MAX_COMPILED_DEPTH;
    return this.#evaluation ??= new Evaluation(this.#documents, { ...this.#strictness, maxDepth });
  }

  /** Returns the verdict that {@linkcode Run.note} has kept. */
  recall(test: Test, value: unknown): boolean | undefined {
    return this.#verdicts?.get(test)?.get(value);
  }

  /**
   * Keeps a verdict that was dear, since many ways can lead to the same schema and value. So the work
   * stays linear in the size of the value.
   *
   * @param start The count of references before the test.
   */
  note(test: Test, value: unknown, verdict: boolean, start: number): boolean {
    if (this.references - start > MAX_REPEATED_REFERENCES) this.#keep(test, value, verdict, start);
    return verdict;
  }

  #keep(test: Test, value: unknown, verdict: boolean, start: number): void {
    getOrInsert(this.#verdicts ??= new Map(), test, () => new Map()).set(value, verdict);
    this.references = start + 1;
  }

  /** Leaves the whole value to the evaluation. */
  giveUp(): never {
    throw GIVEN_UP;
  }

  /** Returns `undefined` in place of a schema's error, which the evaluation then reports. */
  recover(error: unknown): undefined {
    if (!(error instanceof JsonSchemaError)) throw error;
    return undefined;
  }

  end(): void {
    this.#evaluation = undefined;
    this.#verdicts = undefined;
    this.references = 0;
  }
}
