/** The formulas that turn a term's frequency and a text's length into a score. */
import type { Explanation } from "../request.ts";
import type { Similarity } from "../schema.ts";
import type { FieldStatistics } from "../storage/live_segment.ts";
import { decodeNorm } from "../storage/norms.ts";
import type { ImpactScorer } from "../storage/postings.ts";
import { explanation } from "./scorer.ts";

const LENGTHS = Float64Array.from({ length: 256 }, (_, norm) => decodeNorm(norm));
const USUAL_BM25 = { k1: 1.2, b: 0.75 };

/** The factor that all of a formula's scores have. */
export function constantFactorOf(similarity: Similarity): number {
  if (typeof similarity !== "string") return similarity.k1 + 1;
  return similarity === "bm25" ? USUAL_BM25.k1 + 1 : 1;
}

/** The scoring of one term or phrase in one field. */
export class Weight implements ImpactScorer {
  /** The rarity of the terms, times the boost. */
  readonly value: number;
  readonly #kind: "bm25" | "tfidf" | "constant";
  readonly #boost: number;
  readonly #statistics: FieldStatistics;
  readonly #frequencies: readonly number[];
  readonly #parameters: { k1: number; b: number };
  readonly #factor: number;
  readonly #base: number;
  readonly #slope: number;

  /** @param frequencies For each term, the number of documents that have it. */
  constructor(
    similarity: Similarity,
    statistics: FieldStatistics,
    frequencies: readonly number[],
    boost: number,
  ) {
    this.#kind = typeof similarity === "string" ? similarity : "bm25";
    const { k1, b } = this.#parameters = typeof similarity === "string" ? USUAL_BM25 : similarity;
    this.#boost = boost;
    this.#statistics = statistics;
    this.#frequencies = frequencies;
    this.value = boost * frequencies.reduce((sum, frequency) => sum + this.#idf(frequency), 0);
    this.#factor = this.value * (k1 + 1);
    this.#base = k1 * (1 - b);
    this.#slope = k1 * b * statistics.documents / Math.max(1, statistics.length);
  }

  #idf(frequency: number): number {
    const documents = Math.max(frequency, this.#statistics.documents);
    return this.#kind === "tfidf"
      ? 1 + Math.log((documents + 1) / (frequency + 1))
      : Math.log(1 + (documents - frequency + 0.5) / (frequency + 0.5));
  }

  score(frequency: number, norm: number): number {
    const length = LENGTHS[norm]!;
    if (this.#kind === "bm25") {
      return Math.fround(this.#factor / (1 + (this.#base + this.#slope * length) / frequency));
    }
    return Math.fround(
      this.#kind === "tfidf" ? this.value * Math.sqrt(frequency / length) : this.#boost,
    );
  }

  explain(subject: string, frequency: number, norm: number): Explanation {
    const score = this.score(frequency, norm);
    if (this.#kind === "constant") return explanation(score, `${subject}, with a constant score`);
    const { documents, length } = this.#statistics;
    const { k1, b } = this.#parameters;
    const isBm25 = this.#kind === "bm25";
    const idf = isBm25 ? "log(1 + (N - n + 0.5) / (n + 0.5))" : "1 + log((N + 1) / (n + 1))";
    const idfs = this.#frequencies.map((count) =>
      explanation(this.#idf(count), `idf, computed as ${idf} from:`, [
        explanation(count, "n, the number of documents with the term"),
        explanation(documents, "N, the number of documents with the field"),
      ])
    );
    const counts = [
      explanation(frequency, "freq, the number of occurrences in the document"),
      explanation(LENGTHS[norm]!, "dl, the length of the field"),
    ];
    const tf = isBm25
      ? explanation(
        (k1 + 1) / (1 + (this.#base + this.#slope * LENGTHS[norm]!) / frequency),
        "tf, computed as freq * (k1 + 1) / (freq + k1 * (1 - b + b * dl / avgdl)) from:",
        [
          ...counts,
          explanation(length / documents, "avgdl, the average length of the field"),
          explanation(k1, "k1, the saturation of frequencies"),
          explanation(b, "b, the weight of the length"),
        ],
      )
      : explanation(
        Math.sqrt(frequency / LENGTHS[norm]!),
        "tf, computed as sqrt(freq / dl) from:",
        counts,
      );
    return explanation(score, `${subject}, product of:`, [
      ...this.#boost === 1 ? [] : [explanation(this.#boost, "boost")],
      idfs.length === 1
        ? idfs[0]!
        : explanation(idfs.reduce((sum, { value }) => sum + value, 0), "idf, sum of:", idfs),
      tf,
    ]);
  }
}

/** A weight whose score is the frequency itself, so that the frequencies of several phrases can be added up. */
export class Occurrences extends Weight {
  override score(frequency: number): number {
    return frequency;
  }

  override explain(subject: string, frequency: number): Explanation {
    return explanation(frequency, `the occurrences of ${subject}`);
  }
}
