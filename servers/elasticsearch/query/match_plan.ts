/** The plan for a text that is analyzed first, in one field or several. */
import type { Analyzer } from "../analysis/analyzer.ts";
import type { MatchQuery } from "../query.ts";
import { invalidQuery, requiredClauses } from "./check.ts";
import { combinedPlan } from "./combined_plan.ts";
import { allOf } from "./conjunction.ts";
import type { QueryContext } from "./context.ts";
import { anyOf } from "./disjunction.ts";
import { everything, NOTHING, type Plan } from "./scorer.ts";
import {
  alternativesPlan,
  fuzzyPlan,
  phrasePlan,
  type PhraseSlot,
  type Target,
  termPlan,
} from "./term_plans.ts";
import { MISFIT, patternPlan, requireText, termOf, valuePlan } from "./value_plans.ts";

interface Token {
  readonly term: string;
  readonly position: number;
  readonly length: number;
}

const BOOSTED = /^(.*)\^((?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d{1,2})?)$/is;

/** Resolves names and patterns. A field that is named twice gets the product of its boosts. */
function targetsOf(
  context: QueryContext,
  patterns: readonly string[],
  boost: number,
  path: string,
): Target[] {
  const targets = new Map<string, Target>();
  for (const given of patterns) {
    const [, pattern = given, factor = "1"] = BOOSTED.exec(given) ?? [];
    if (pattern.includes("^") && context.field(pattern) === undefined) {
      throw invalidQuery(`the boost in "${given}" must be a number that is not negative`);
    }
    const fields = pattern.includes("*")
      ? context.view.mapping.matching(pattern).filter(({ levels }) => levels.includes(path))
      : [context.field(pattern)];
    for (const field of fields) {
      if (field === undefined) continue;
      targets.set(field.name, {
        field,
        boost: (targets.get(field.name)?.boost ?? boost) * Number(factor),
      });
    }
  }
  return [...targets.values()];
}

function slotsOf(tokens: readonly Token[]): PhraseSlot[] {
  const slots: PhraseSlot[] = [];
  for (const { term, position } of tokens) {
    const last = slots.at(-1);
    if (last?.position !== position) slots.push({ position, terms: [term] });
    else if (!last.terms.includes(term)) last.terms.push(term);
  }
  return slots;
}

/** Splits tokens at the positions that none of them spans. */
function sections(tokens: readonly Token[]): Token[][] {
  const all: Token[][] = [];
  let end = -1;
  for (const token of tokens) {
    if (token.position >= end) all.push([]);
    all.at(-1)!.push(token);
    end = Math.max(end, token.position + token.length);
  }
  return all;
}

/** Builds the plan of one text for fields that analyze it alike. */
class TextPlanner {
  readonly #context: QueryContext;
  readonly #query: MatchQuery;
  readonly #targets: readonly Target[];
  /** The part of each target's boost that is the query's. */
  readonly #boost: number;

  constructor(context: QueryContext, query: MatchQuery, targets: readonly Target[], boost: number) {
    this.#context = context;
    this.#query = query;
    this.#targets = targets;
    this.#boost = boost;
  }

  /** Returns nothing for a text without words. */
  plan(analyzer: Analyzer): Plan | undefined {
    const { text, mode = "words" } = this.#query;
    const tokens: Token[] = [];
    let lastEnd = 0;
    analyzer.analyze(String(text), (term, position, _start, end, length) => {
      lastEnd = end;
      const count = tokens.push({ term, position, length });
      if (count > this.#context.view.limits.maxClauses) this.#context.countClauses(count);
    });
    if (tokens.length === 0) return undefined;
    if (mode === "words" || mode === "wordsPrefix") {
      // A word is finished once a space or a stop word follows it.
      return this.#words(tokens, mode !== "words" && lastEnd === String(text).length);
    }
    const isGraph = tokens.some(({ length }) => length > 1);
    let paths = isGraph ? this.#paths(tokens) : [slotsOf(tokens)];
    if (this.#query.positionIncrements === false) {
      paths = paths.map((slots) => slots.map(({ terms }, position) => ({ position, terms })));
    }
    if (isGraph && mode === "phrase" && !this.#query.slop) {
      return this.#inEachField((target) => alternativesPlan(this.#context, target, paths));
    }
    return anyOf(paths.map((slots) => this.#phrase(slots, mode === "phrasePrefix")));
  }

  #inEachField(plan: (target: Target, index: number) => Plan): Plan {
    return anyOf(this.#targets.map(plan), 1, this.#query.tieBreaker ?? 0);
  }

  #words(tokens: readonly Token[], endsInPrefix: boolean): Plan {
    const { operator, minimumShouldMatch, synonymPhrases = true } = this.#query;
    const parts = sections(tokens);
    const clauses = parts.map((part, index) => {
      const isPrefix = endsInPrefix && index === parts.length - 1;
      if (part.every(({ position }) => position === part[0]!.position)) {
        return this.#word(slotsOf(part)[0]!.terms, isPrefix);
      }
      return anyOf(
        this.#paths(part).map((slots) =>
          synonymPhrases && slots.length > 1 ? this.#phrase(slots, isPrefix) : allOf({
            must: slots.map(({ terms }, i) =>
              this.#word(terms, isPrefix && i === slots.length - 1)
            ),
          })
        ),
      );
    });
    if (operator === "and" || clauses.length === 1) return allOf({ must: clauses });
    return anyOf(clauses, Math.max(1, requiredClauses(minimumShouldMatch ?? 1, clauses.length)));
  }

  /** Lists the ways through tokens that span several positions. A gap that a stop word left is kept. */
  #paths(tokens: readonly Token[]): PhraseSlot[][] {
    const starts = Map.groupBy(tokens, ({ position }) => position);
    const last = tokens.at(-1)!.position;
    const paths: PhraseSlot[][] = [];
    const open = [{ at: tokens[0]!.position, position: 0, slots: [] as PhraseSlot[] }];
    for (let walk = open.pop(); walk !== undefined; walk = open.pop()) {
      const { at, position, slots } = walk;
      if (at > last) {
        if (paths.push(slots) > this.#context.view.limits.maxClauses) {
          this.#context.countClauses(paths.length);
        }
      } else if (!starts.has(at)) open.push({ at: at + 1, position: position + 1, slots });
      for (const { term, length } of starts.get(at) ?? []) {
        open.push({
          at: at + length,
          position: position + 1,
          slots: [...slots, { position, terms: [term] }],
        });
      }
    }
    return paths;
  }

  #word(texts: readonly string[], isPrefix: boolean): Plan {
    const context = this.#context;
    if (isPrefix) {
      return this.#inEachField((target) =>
        anyOf(texts.map((value) => patternPlan(context, target, { type: "prefix", value })))
      );
    }
    if (this.#query.fuzziness !== undefined && texts.length === 1) {
      return this.#inEachField((target) => fuzzyPlan(context, target, texts[0]!, this.#query));
    }
    if (this.#query.combine === "joined") {
      const factors = this.#targets.map((one) => ({ ...one, boost: one.boost / this.#boost || 1 }));
      return combinedPlan(context, factors, texts, this.#boost);
    }
    const terms = this.#targets.map(({ field }) =>
      texts.map((text) => context.term(field.name, text))
    );
    if (terms.length === 1) return termPlan(context, this.#targets[0]!, terms[0]!);
    // Across fields a word is as common as where it is most common, and that field is slightly favoured.
    const counts = terms.map((own) => Math.max(...own.map(({ documents }) => documents)));
    const distinct = [...new Set(counts)].sort((a, b) => b - a);
    return this.#inEachField((target, i) => {
      const { documents } = context.statistics(target.field.name);
      return termPlan(
        context,
        target,
        terms[i]!,
        Math.min(documents, distinct[0]! + distinct.indexOf(counts[i]!)),
      );
    });
  }

  #phrase(slots: readonly PhraseSlot[], endsInPrefix: boolean): Plan {
    const context = this.#context;
    const { slop = 0, maxExpansions = 50 } = this.#query;
    return this.#inEachField((target) => {
      if (!endsInPrefix) return phrasePlan(context, target, [...slots], slop);
      const { name } = target.field;
      const last = slots.at(-1)!;
      const terms = new Set<string>();
      for (const prefix of last.terms) {
        for (const { term } of context.terms(name, prefix)) {
          if (terms.size === Math.min(maxExpansions, context.view.limits.maxClauses)) break;
          terms.add(term);
        }
      }
      if (slots.length > 1) {
        return phrasePlan(context, target, slots.with(-1, { ...last, terms: [...terms] }), slop);
      }
      return anyOf([...terms].map((term) => termPlan(context, target, [context.term(name, term)])));
    });
  }
}

/** Matches the text as one value of a field that is not analyzed. */
function wholeValuePlan(context: QueryContext, query: MatchQuery, target: Target): Plan {
  const { text, mode = "words", fuzziness } = query;
  if (mode.endsWith("Prefix")) {
    return patternPlan(context, target, { type: "prefix", value: String(text) });
  }
  if (fuzziness === undefined) return valuePlan(context, target, text);
  requireText(target.field, "fuzziness");
  return fuzzyPlan(context, target, termOf(target.field, text), query);
}

export function matchPlan(
  context: QueryContext,
  query: MatchQuery,
  boost: number,
  path: string,
): Plan {
  const { fields = ["*"], combine = "best", mode = "words", zeroTerms } = query;
  const { tieBreaker = combine === "most" ? 1 : 0, lenient = fields.includes("*") } = query;
  if (query.fuzziness !== undefined && mode.startsWith("phrase")) {
    throw invalidQuery("a phrase cannot be fuzzy");
  }
  if (query.slop && !mode.startsWith("phrase")) throw invalidQuery('"slop" is for phrases');
  // A malformed value is refused also for a text of one word, which does not need it.
  if (query.minimumShouldMatch !== undefined) requiredClauses(query.minimumShouldMatch, 1);
  if (fields.length === 0) throw invalidQuery('"fields" is empty');
  const chosen = query.analyzer === undefined
    ? undefined
    : context.view.mapping.analysis.analyzer(query.analyzer);
  const forPhrases = (name: string | undefined): Analyzer | undefined =>
    name && mode.startsWith("phrase") ? context.view.mapping.analysis.analyzer(name) : undefined;
  const analyzerOf = ({ field }: Target): Analyzer | undefined =>
    field.type === "text"
      ? chosen ?? forPhrases(field.definition.phraseAnalyzer) ?? field.searchAnalyzer
      : field.type === "keyword"
      ? chosen
      : undefined;
  const targets = targetsOf(context, fields, boost, path);
  const groups = Map.groupBy(
    targets,
    (target) => (combine === "cross" || combine === "joined") && analyzerOf(target) || target,
  );
  if (
    combine === "joined" && (groups.size > 1 || targets.some(({ field }) => field.type !== "text"))
  ) {
    throw invalidQuery("combined fields must be text fields with the same search analyzer");
  }
  const plans = [...groups.values()].map((group): Plan => {
    const analyzer = analyzerOf(group[0]!);
    try {
      if (analyzer === undefined) return wholeValuePlan(context, query, group[0]!);
      return new TextPlanner(context, query, group, boost).plan(analyzer) ??
        (zeroTerms === "all" ? everything(boost) : NOTHING);
    } catch (error) {
      if (lenient && MISFIT in Object(error)) return NOTHING;
      throw error;
    }
  });
  return anyOf(plans.filter((plan) => plan !== NOTHING), 1, tieBreaker);
}
