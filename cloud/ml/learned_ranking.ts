/** LambdaMART for the search engine. */
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import type { Hit, SearchRequest } from "../../servers/elasticsearch/request.ts";
import { invalidData, meanOf, type Row } from "./_rows.ts";
import {
  BoostedTrees,
  decodeTrees,
  encodeTrees,
  TREE_RULES,
  type TreeOptions,
} from "./boosted_trees.ts";
import { damaged } from "./safetensors.ts";

/** A query with the documents that answer it. */
export interface JudgedQuery {
  /** The words that were searched for. */
  text: string;
  /** The ids of the relevant documents, or a grade from 0 to 30 by id. All others count as irrelevant. */
  relevant: readonly string[] | ReadonlySet<string> | Readonly<Record<string, number>>;
}

/** A search index, or a snapshot of one. */
export interface Searchable {
  /** Runs a search. */
  search(request: SearchRequest): Promise<{ hits: Hit<unknown>[]; timedOut: boolean }>;
}

/** Options of {@linkcode LearnedRanking.train}. Here `learningRate` is 0.05, `maxDepth` 3 and `subsample` 0.5 by default. */
export interface RankingOptions extends TreeOptions {
  /** Makes the search for a text: its `query` and its `features`, always with the same names. */
  request(text: string): SearchRequest | Promise<SearchRequest>;
  /** The number of hits that are ordered anew. Default 50. */
  window?: number;
}

type Features = Record<string, number | null>;

const KIND = "LearnedRanking";
const OWNER = `${KIND}.train()`;
const RULES = { ...TREE_RULES, request: "function", window: integer(1) } as const;

function gradesOf({ text, relevant }: JudgedQuery): Map<unknown, number> {
  if (typeof text === "string" && typeof relevant === "object" && relevant !== null) {
    if (relevant instanceof Map) return relevant;
    if (!(Symbol.iterator in relevant)) return new Map(Object.entries(relevant));
    return new Map([...relevant].map((id) => [String(id), 1]));
  }
  throw invalidData(OWNER, 'each judged query needs a "text" and its "relevant" ids');
}

/** The score, the features, and each feature relative to the score, which compares better across queries. */
function rowOf(names: readonly string[], score: number, features: Features): Row {
  const values = names.map((name) => {
    if (features[name] !== undefined) return features[name];
    throw invalidData(KIND, `the request lacks the feature "${name}"`);
  });
  return [score, ...values, ...values.map((value) => value && score ? value / score : value)];
}

/** Trees that correct the scores of a search's best hits, learned from judged queries. */
export class LearnedRanking {
  /** The names of the features that a request must have. */
  readonly features: readonly string[];
  /** The value for the `rerank` of a search request. */
  readonly rerank: NonNullable<SearchRequest["rerank"]>;
  readonly #trees: BoostedTrees;
  readonly #scale: number;

  private constructor(trees: BoostedTrees, features: string[], window: number, scale: number) {
    this.#trees = trees;
    this.#scale = scale;
    this.features = features;
    this.rerank = {
      window,
      score: (score, values) => score * scale + trees.predict(rowOf(features, score, values)),
    };
  }

  /**
   * Runs each query and learns to put its relevant hits first. The trees start from the engine's own
   * order, so few judgements change little.
   *
   * @throws {MlError} `invalid_data` if no query finds a relevant document, or a search times out.
   */
  static async train(
    index: Searchable,
    queries: readonly JudgedQuery[],
    options: RankingOptions,
  ): Promise<LearnedRanking> {
    const { request, window = 50, ...boosting } = checkOptions(OWNER, options, RULES, {
      required: ["request"],
    });
    const rows: Row[] = [], targets: number[] = [], groups: number[] = [], spreads: number[] = [];
    let names: string[] | undefined;
    for (const query of checkValue(OWNER, "queries", queries, "array")) {
      const grades = gradesOf(query), search = await request(query.text);
      names ??= Object.keys(search?.features ?? {});
      if (names.length === 0 || search.rerank) {
        throw invalidData(OWNER, 'request() must return "features" and no "rerank"');
      }
      options.signal?.throwIfAborted();
      const { hits, timedOut } = await index.search({
        ...search,
        limit: window,
        documents: "none",
      });
      if (timedOut) throw invalidData(OWNER, `the search for "${query.text}" timed out`);
      if (!hits.some(({ id }) => grades.get(id))) continue;
      for (const { id, score, features } of hits) {
        rows.push(rowOf(names, score, features ?? {}));
        targets.push(grades.get(id) ?? 0);
      }
      groups.push(hits.length);
      const mean = meanOf(hits.map(({ score }) => score));
      spreads.push(Math.sqrt(meanOf(hits.map(({ score }) => (score - mean) ** 2))));
    }
    if (names === undefined || rows.length === 0) {
      throw invalidData(OWNER, `no query has a relevant id among its first ${window} hits`);
    }
    // The pairwise loss expects scores that differ by about 1.
    const scale = 1 / (meanOf(spreads) || 1), baseScores = rows.map((row) => row[0]! * scale);
    const trees = await BoostedTrees.train({ rows, targets, groups, baseScores }, {
      ...boosting,
      task: "ranking",
      learningRate: boosting.learningRate ?? 0.05,
      maxDepth: boosting.maxDepth ?? 3,
      subsample: boosting.subsample ?? 0.5,
    });
    return new LearnedRanking(trees, names, window, scale);
  }

  /** Reads a file of `save()`. Throws an {@linkcode MlError} (`invalid_weights`) if it is damaged. */
  static load(bytes: Uint8Array): LearnedRanking {
    const [trees, { features, window, scale }] = decodeTrees(KIND, bytes);
    const isSound = Array.isArray(features) && features.length * 2 + 1 === trees.width &&
      RULES.window.test(window) && typeof scale === "number";
    if (!isSound) throw damaged("the settings are malformed");
    return new LearnedRanking(trees, features.map(String), window as number, scale);
  }

  /** Returns the model as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    const { features, rerank: { window } } = this;
    return encodeTrees(KIND, this.#trees, { features, window, scale: this.#scale });
  }
}
