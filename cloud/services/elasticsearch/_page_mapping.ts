/** The console's view of an index's mapping. */
import { parse, stringify } from "../../../parser/json/mod.ts";
import { cellsOf, tableTemplate } from "../../console/grid.ts";

export const MAPPING_VIEW: string = `
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- if .indexes}}<nav class="tabs" aria-label="Indexes">{{range .indexes}}<a href="/search?view=mapping&amp;index={{.name}}" {{if eq .name $.index}}aria-current="true"{{end}}>{{.name}}</a>{{end}}</nav>
{{- else}}<div class="panel empty"><strong>No indexes yet</strong></div>{{end}}
{{- with .fields}}<section class="panel"><div class="panel-head"><h2>Fields of {{$.index}}</h2></div>${
  tableTemplate("fields", "")
}</section>
<details class="panel"><summary>As JSON</summary><pre class="value" tabindex="0">{{$.json}}</pre></details>{{end}}`;

interface Mapping {
  readonly type?: string;
  readonly properties?: Record<string, Mapping>;
  readonly fields?: Record<string, Mapping>;
}

/** Returns a row for each field, with those of objects and the multi-fields below it. */
function rowsOf(mappings: Record<string, Mapping> = {}, prefix = ""): string[][] {
  return Object.entries(mappings).flatMap(
    ([key, { type = "object", properties, fields, ...rest }]) => {
      const name = prefix + key;
      const parameters = Object.entries(rest).map(([name, value]) =>
        `${name}: ${stringify(value)}`
      );
      return [
        [name, type, parameters.join(", ")],
        ...rowsOf({ ...properties, ...fields }, `${name}.`),
      ];
    },
  );
}

export async function describeMapping(
  handle: (request: Request) => Promise<Response>,
  index: string | undefined,
): Promise<object> {
  if (index === undefined) return {};
  const response = await handle(
    new Request(`http://localhost/${encodeURIComponent(index)}/_mapping`),
  );
  // A `null_value` or `_meta` may have numbers that `response.json()` would round.
  const body = parse(await response.text(), { numbers: "source" });
  const mappings = (body as Record<string, { mappings?: Mapping }>)[index]?.mappings;
  if (mappings === undefined) return { index, problem: `There is no index "${index}".` };

  const fields = cellsOf({
    columns: ["Field", "Type", "Parameters"],
    rows: rowsOf(mappings.properties),
  });
  return { index, fields, json: stringify(mappings, { indent: 2 }) };
}
