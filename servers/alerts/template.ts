/** The templates in the labels and annotations of alerts. */
import { CompiledTemplate, print, Struct } from "../../parser/go_template/internal.ts";
import { type LabelList, type NativeHistogram, toLabelObject } from "../series/internal.ts";
import type { VectorSample } from "../series/promql/internal.ts";
import { FUNCTIONS, mapOf, sampleValue, type TemplateContext } from "./_template_functions.ts";
import { faultOf, SAMPLE_LABELS, SAMPLE_WORLD, type TemplateFault } from "./sample.ts";

const VARIABLES = ["$labels", "$externalLabels", "$externalURL", "$value"];
const MAX_QUERIES = 1000;

/** The surroundings of an expansion. Only the rules of metrics can query. */
interface World extends Omit<TemplateContext, "query"> {
  readonly externalLabels?: LabelList;
  query?(query: string): Promise<readonly VectorSample[]>;
  onFailure?(): void;
}

/** Returns the dot of a template, and the values of its variables. */
function dataOf(labels: LabelList, value: number | NativeHistogram, world: World) {
  const members = {
    Labels: mapOf(labels),
    ExternalLabels: mapOf(world.externalLabels ?? []),
    ExternalURL: world.externalUrl,
    Value: sampleValue(value),
  };
  const values = Object.values(members);
  return { data: new Struct("alert", members, () => `{${values.map(print).join(" ")}}`), values };
}

export class Template {
  readonly #compiled: CompiledTemplate<TemplateContext>;

  /** @throws {TemplateError} If it is malformed, or names an unknown function or variable. */
  constructor(readonly source: string) {
    this.#compiled = new CompiledTemplate(source, FUNCTIONS, VARIABLES);
  }

  get isConstant(): boolean {
    return !this.source.includes("{{");
  }

  /** Tries it on a sample, for which every query finds one series. */
  check(place: string): TemplateFault[] {
    const { data, values } = dataOf(SAMPLE_LABELS, 1, SAMPLE_WORLD);
    const query = () => [{ labels: toLabelObject(SAMPLE_LABELS), value: 1 }] as VectorSample[];
    try {
      this.#compiled.run(data, { ...SAMPLE_WORLD, query }, values);
      return [];
    } catch (error) {
      return [faultOf(place, error)];
    }
  }

  /** A template cannot wait, so one that lacks the result of a query runs again when that is there. */
  async expand(labels: LabelList, value: number | NativeHistogram, world: World): Promise<string> {
    if (this.isConstant) return this.source;
    const { data, values } = dataOf(labels, value, world);
    const results = new Map<string, readonly VectorSample[] | Error>();
    for (;;) {
      let missing: string | undefined;
      const query = (text: string) => {
        if (!results.has(text)) missing = text;
        const result = results.get(text) ?? new Error("it cannot query here, or not so often");
        if (result instanceof Error) throw result;
        return result;
      };
      const text = this.#compiled.runOrExplain(data, { ...world, query }, values);
      if (missing === undefined || !world.query || results.size === MAX_QUERIES) {
        if (text.startsWith("<error expanding")) world.onFailure?.();
        return text;
      }
      results.set(missing, await world.query(missing).catch((error) => error));
    }
  }
}
