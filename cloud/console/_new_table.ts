/** The form that creates a table. */
import { type DatabaseObject, type DatabaseView, quoteName } from "./database_view.ts";
import { findTable, newTableSql, quoteNewName } from "./_table_names.ts";

export const NEW_TABLE: string =
  `{{with .draft}}<form class="form scrolls" id="new-table" method="post" action="{{$.links.create}}">
{{- if .problem}}<p class="banner" id="error" role="alert">{{.problem}}</p>{{end}}
<div class="row fields"><label>Name of the table<input class="field code" name="table" value="{{.name}}" required autocomplete="off"></label></div>
<datalist id="types">{{range .types}}<option value="{{.}}"></option>{{end}}</datalist>
{{- range $at, $column := .columns}}<div class="row fields draft-column">
<label>Column<input class="field code" name="name{{$at}}" value="{{.name}}" autocomplete="off"></label>
<label>Type<input class="field code" name="type{{$at}}" value="{{.type}}" list="types" autocomplete="off"></label>
<label>Default, in SQL<input class="field code" name="default{{$at}}" value="{{.default}}" autocomplete="off"></label>
<label>Refers to<select class="field" name="target{{$at}}"><option value="">Nothing</option>
{{- range $.draft.tables}}<option value="{{.}}" {{if eq . $column.target}}selected{{end}}>{{.}}</option>{{end}}</select></label>
<div class="row"><label class="check"><input type="checkbox" name="key{{$at}}" {{if .isKey}}checked{{end}}> Primary key</label>
<label class="check"><input type="checkbox" name="required{{$at}}" {{if .isRequired}}checked{{end}}> NOT NULL</label></div></div>
{{- end}}
<div class="row"><button class="button primary" name="do" value="create">Create table</button><button class="button" name="do" value="more" formnovalidate>More columns</button></div>
</form>{{end}}`;

const SPARE_COLUMNS = 3;
const MAX_COLUMNS = 200;
/** The first is the type of a key that numbers itself. */
export const TYPES = {
  postgres: [
    "bigserial",
    "text",
    "integer",
    "bigint",
    "numeric",
    "boolean",
    "timestamptz",
    "date",
    "uuid",
    "jsonb",
  ],
  sqlite: ["integer", "text", "real", "numeric", "blob"],
};

interface DraftColumn extends Record<"name" | "type" | "default" | "target", string> {
  readonly isKey: boolean;
  readonly isRequired: boolean;
}

/** A table as the form describes it. */
export interface Draft {
  readonly name: string;
  readonly columns: readonly DraftColumn[];
}

const BLANK: DraftColumn = {
  name: "",
  type: "text",
  default: "",
  target: "",
  isKey: false,
  isRequired: false,
};

export function withSpareColumns({ name, columns }: Draft): Draft {
  return { name, columns: [...columns, ...Array(SPARE_COLUMNS).fill(BLANK)].slice(0, MAX_COLUMNS) };
}

export function firstDraft({ dialect }: DatabaseView): Draft {
  const id = { ...BLANK, name: "id", type: TYPES[dialect][0]!, isKey: true };
  return withSpareColumns({ name: "", columns: [id] });
}

export function readDraft(form: FormData): Draft {
  const text = (name: string): string => String(form.get(name) ?? "").trim();
  const columns: DraftColumn[] = [];
  for (let at = 0; at < MAX_COLUMNS && form.has(`name${at}`); at++) {
    columns.push({
      name: text(`name${at}`),
      type: text(`type${at}`),
      default: text(`default${at}`),
      target: String(form.get(`target${at}`) ?? ""),
      isKey: form.has(`key${at}`),
      isRequired: form.has(`required${at}`),
    });
  }
  return { name: text("table"), columns };
}

/** Returns the data of {@linkcode NEW_TABLE}. */
export function describeDraft(view: DatabaseView, draft: Draft, all: DatabaseObject[]): object {
  const tables = all.filter(({ kind }) => kind === "table").map(({ name }) => name);
  return { ...draft, types: TYPES[view.dialect], tables };
}

/** Writes a column in SQL. `all` has the table that it refers to. */
export function definitionOf(
  view: DatabaseView,
  column: DraftColumn,
  all: readonly DatabaseObject[],
): string {
  const target = all.find(({ name }) => name === column.target);
  if (column.target !== "" && target === undefined) {
    throw new Error(`There is no table ${column.target}.`);
  }
  if (column.type === "") throw new Error(`The column ${column.name} needs a type.`);

  return [
    quoteNewName(view, column.name),
    column.type,
    column.isRequired && "NOT NULL",
    column.default && `DEFAULT (${column.default})`,
    target && `REFERENCES ${target.sql}`,
  ].filter(Boolean).join(" ");
}

/**
 * Creates the table, and returns its name in the list. Rows of the form without a name are left
 * out.
 */
export async function createTable(view: DatabaseView, draft: Draft): Promise<string> {
  const columns = draft.columns.filter(({ name }) => name !== "");
  if (draft.name === "" || columns.length === 0) {
    throw new Error("A table needs a name and at least one column.");
  }

  const before = await view.objects();
  const parts = columns.map((column) => definitionOf(view, column, before));
  const key = columns.filter(({ isKey }) => isKey).map(({ name }) => quoteName(name));
  if (key.length > 0) parts.push(`PRIMARY KEY (${key.join(", ")})`);
  await view.write([`CREATE TABLE ${newTableSql(view, draft.name)} (${parts.join(", ")})`]);
  return (await findTable(view, draft.name))?.name ?? draft.name;
}
