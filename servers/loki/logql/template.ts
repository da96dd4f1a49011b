/** The Go templates of `line_format` and `label_format`. */
import { CompiledTemplate, type Value } from "../../../parser/go_template/internal.ts";
import { LINE_FUNCTIONS } from "./_template_functions.ts";

type Subject = ThisParameterType<(typeof LINE_FUNCTIONS)[string]>;

/** Fewer than for an alert, since it runs for every line. */
const MAX_STEPS = 10_000;

export class LineTemplate extends CompiledTemplate<Subject> {
  /** @throws {TemplateError} If it is malformed, or names an unknown function. */
  constructor(source: string) {
    super(source, LINE_FUNCTIONS, [], MAX_STEPS);
  }

  /** @throws {Error} If a function fails, or the result is too long. */
  expand(line: Subject): string {
    return this.run(line.labels as Value, line);
  }
}
