/** Turns names and definitions into analyzers, with an index's settings before the built-in parts. */
import { isRecord } from "../_json.ts";
import { ANALYZERS, type Recipe } from "./_built_in_analyzers.ts";
import { Chain } from "./_chain.ts";
import { CHAR_FILTERS } from "./_char_filters.ts";
import { FILTERS } from "./_filters.ts";
import { type Factories, Parameters } from "./parameters.ts";
import type { Filter, Token } from "./_token.ts";
import { TOKENIZERS } from "./_tokenizers.ts";

const KINDS = ["analyzer", "normalizer", "tokenizer", "filter", "char_filter"] as const;
type Kind = typeof KINDS[number];

/** The most filters of an analyzer, each of which is a frame of the stack. */
const MAX_FILTERS = 100;

function readRecipe(parameters: Parameters, tokenizer: unknown): Recipe {
  const list = (name: string) =>
    typeof parameters.value(name) === "string" ? parameters.strings(name) : parameters.list(name);
  const recipe = { charFilters: list("char_filter"), tokenizer, filters: list("filter") };
  if (recipe.charFilters.length + recipe.filters.length <= MAX_FILTERS) return recipe;
  throw parameters.error(`it has more than ${MAX_FILTERS} filters`);
}

const ALL_ANALYZERS: Factories<Recipe> = {
  ...ANALYZERS,
  custom: (parameters) =>
    readRecipe(parameters, parameters.value("tokenizer") ?? parameters.string("tokenizer")),
};
const NORMALIZERS: Factories<Recipe> = {
  custom: (parameters) => readRecipe(parameters, "keyword"),
  lowercase: () => ({ tokenizer: "keyword", filters: ["lowercase"] }),
};

export class Library {
  readonly #definitions = new Map<Kind, Map<string, unknown>>();

  constructor(settings: unknown) {
    const parameters = new Parameters("the analysis settings", settings);
    for (const kind of KINDS) {
      const definitions = parameters.value(kind) ?? {};
      if (!isRecord(definitions)) {
        throw parameters.error(`"${kind}" must be an object with a definition for each name`);
      }
      this.#definitions.set(kind, new Map(Object.entries(definitions)));
    }
    parameters.finish();
  }

  /** Lists the names that the settings define. */
  names(kind: Kind): string[] {
    return [...this.#definitions.get(kind)!.keys()];
  }

  /** Builds the parts that the settings define, to find the mistakes in those that are not in use. */
  async check(): Promise<void> {
    for (const tokenizer of this.names("tokenizer")) await this.#assemble({ tokenizer });
    for (const name of this.names("filter")) {
      await this.#assemble({ tokenizer: "whitespace", filters: [name] });
    }
    for (const name of this.names("char_filter")) {
      await this.#make("char_filter", name, CHAR_FILTERS, undefined);
    }
  }

  async analyzer(reference: unknown): Promise<Chain> {
    return await this.#assemble(await this.#make("analyzer", reference, ALL_ANALYZERS, undefined));
  }

  async normalizer(name: string): Promise<Chain> {
    return await this.#assemble(await this.#make("normalizer", name, NORMALIZERS, undefined), name);
  }

  async #assemble(recipe: Recipe, normalizer?: string): Promise<Chain> {
    const charFilters = [];
    for (const reference of recipe.charFilters ?? []) {
      charFilters.push(await this.#make("char_filter", reference, CHAR_FILTERS, undefined));
    }
    const tokenizer = await this.#make("tokenizer", recipe.tokenizer, TOKENIZERS, undefined);
    const filters: Filter[] = [];
    for (const reference of recipe.filters ?? []) {
      const before = new Chain(
        charFilters,
        tokenizer,
        filters.filter(({ addsTokens }) => !addsTokens),
      );
      const analyze = (text: string) => {
        const tokens: Token[] = [];
        before.run(text, (token) => tokens.push({ ...token }));
        return tokens;
      };
      filters.push(await this.#make("filter", reference, FILTERS, analyze));
    }
    const isPerCharacter = filters.every(({ normalize }) => normalize) &&
      charFilters.every(({ normalizes }) => normalizes);
    if (normalizer === undefined || isPerCharacter) {
      return new Chain(charFilters, tokenizer, filters);
    }
    throw new Parameters(`the normalizer "${normalizer}"`, {})
      .error("it may only have filters that work on single characters");
  }

  async #make<Part, Context>(
    kind: Kind,
    reference: unknown,
    factories: Factories<Part, Context>,
    context: Context,
  ): Promise<Part> {
    const isName = typeof reference === "string";
    const definition = isName
      ? this.#definitions.get(kind)!.get(reference) ?? { type: reference }
      : reference;
    const parameters = new Parameters(`the ${kind}${isName ? ` "${reference}"` : ""}`, definition);
    const isCustom = kind === "normalizer" ||
      (kind === "analyzer" && "tokenizer" in (definition as object));
    const type = parameters.string("type", isCustom ? "custom" : undefined);
    const part = await parameters.pick(kind, type, factories)(parameters, context);
    parameters.finish();
    return part;
  }
}
