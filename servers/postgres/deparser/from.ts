// FROM clauses. Aliases keep their meaning after columns have been added or renamed.
import { NULL } from "../analyzer/coercion.ts";
import { HIDDEN } from "../analyzer/columns.ts";
import type { RangeEntry } from "../analyzer/scope.ts";
import { liveColumns } from "../catalog/objects.ts";
import type { Expr, Slot } from "../plan/expr.ts";
import { freeSlots } from "../plan/plan.ts";
import type { Call, FromItem, Locking, Of, TableSample } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { claimName, columnKey, identifiers, type Printer } from "./printer.ts";
import { clauses } from "./text.ts";
import { xmlTableShape } from "../analyzer/xml_text.ts";
import { printCollation } from "../catalog/collations.ts";
import type { Field } from "../types/mod.ts";

/** Whether an item's calls are printed within ROWS FROM, each with its own column definitions. */
function needsRowsFrom(item: Of<FromItem, "functions">): boolean {
  return item.calls.length > 1 || (item.ordinality && definesColumns(item, 0));
}

function definesColumns({ definitions, alias }: Of<FromItem, "functions">, call: number): boolean {
  return (definitions?.[call]?.[0] ?? alias?.columns[0])?.type !== undefined;
}

/** A column under the name that it has without an alias. A column that is newer than the SQL has no `expr`. */
interface Output {
  name: string;
  expr: Expr | undefined;
}
interface Printed {
  text: string;
  outputs: Output[];
}

function leaves(item: FromItem): FromItem[] {
  return item.kind === "join"
    ? [...leaves(item.left), ...leaves(item.right), ...item.alias ? [item] : []]
    : [item];
}

export class FromPrinter {
  readonly #names = new Map<FromItem, string>();

  constructor(readonly p: Printer, readonly items: FromItem[]) {
    for (const item of items.flatMap(leaves)) {
      const { table, name } = this.#entry(item);
      this.#names.set(
        item,
        claimName(p.relations, item.alias?.name ?? table?.name ?? name ?? "unnamed_subquery"),
      );
    }
  }

  /** It also labels the columns, and so must come before anything that refers to them. */
  print(): string {
    return this.p.lines(this.items.map((item) => this.#item(item, []).text));
  }

  locking({ mode, tables, wait }: Locking): string {
    return [...this.#names].filter(([item]) => {
      const { name, computed } = this.#entry(item);
      return !computed && item.kind !== "join" &&
        (tables?.some((one) => one.name === name) ?? true);
    }).map(([, name]) =>
      this.p.clause(
        ` FOR ${mode.toUpperCase()} OF`,
        clauses(quoteIdentifier(name), wait?.toUpperCase()),
      )
    ).join("");
  }

  #entry(item: FromItem): RangeEntry {
    return this.p.trace.entries.get(item)!;
  }

  /** `joined` are the columns that the joins above refer to by name. */
  #item(item: FromItem, joined: string[]): Printed {
    if (item.kind === "join" && !item.alias) return this.#join(item, joined);

    const source = this.#source(item);
    const outputs = this.#nameOutputs(item, source.outputs, joined);

    const relation = this.#names.get(item)!;
    for (const { name, expr } of outputs) this.p.label(expr, relation, name);
    if (item.kind === "table") this.p.label(this.#entry(item).presence, relation, "");

    const alias = this.#alias(item, source, outputs);
    const sample = item.kind === "table" && item.sample && this.#sample(item.sample);
    return { outputs, text: clauses(source.text, alias, sample) };
  }

  /** A column keeps a name that an alias gave it or a join uses. The others get free names. */
  #nameOutputs(item: FromItem, outputs: Output[], joined: string[]): Output[] {
    const { columns } = this.#entry(item);
    const aliases = item.alias?.columns ?? [];
    const pinned = columns.filter(({ name }, i) => i < aliases.length || joined.includes(name));
    const pinnedNames = outputs.map(({ expr }) =>
      expr && pinned.find((column) => columnKey(column.expr) === columnKey(expr))?.name
    );

    const taken = new Set([...joined, ...aliases.map(({ name }) => name)]);
    return outputs.map(({ name, expr }, i) => {
      const pinnedName = pinnedNames[i];
      const keepsName = pinnedName && pinnedNames.indexOf(pinnedName) === i;
      return { expr, name: keepsName ? pinnedName : claimName(taken, name) };
    });
  }

  /** The alias of an item, with its columns if they must be listed; `undefined` for none. */
  #alias(item: FromItem, source: Printed, outputs: Output[]): string | undefined {
    const relation = this.#names.get(item)!;
    const entry = this.#entry(item);

    const list = this.#columnList(item, source, outputs);
    if (list) return quoteIdentifier(relation) + list;

    const isRenamed = relation !== (entry.table ?? entry).name;
    return item.alias || isRenamed ? quoteIdentifier(relation) : undefined;
  }

  #columnList(item: FromItem, source: Printed, outputs: Output[]): string | undefined {
    const call = item.kind === "functions" ? item.calls[0] as Call : undefined;
    const differsFrom = (declared: readonly { name: string }[]) =>
      outputs.some(({ name }, i) => name !== declared[i]!.name);

    // XMLTABLE defines its columns inside its parentheses.
    if (call && /^(?:LATERAL )?XMLTABLE\(/.test(source.text)) {
      if (!differsFrom(xmlTableShape(call).columns)) return undefined;
      return `(${outputs.map(({ name }) => quoteIdentifier(name)).join(", ")})`;
    }

    const aliases = item.alias?.columns ?? [];
    const isPlainFunction = call && !call.json?.rows;
    const keepsAliases = !this.#entry(item).table && aliases.length > 0;
    if (!differsFrom(source.outputs) && !isPlainFunction && !keepsAliases) return undefined;

    if (item.kind === "functions" && definesColumns(item, 0) && !needsRowsFrom(item)) {
      return this.#definitions(
        outputs.map(({ name, expr }) => ({ name, type: expr!.type, typmod: expr!.typmod ?? -1 })),
      );
    }
    return `(${identifiers(outputs.map(({ name }) => name))})`;
  }

  #definitions(fields: readonly Field[]): string {
    const { backend } = this.p;
    const columns = fields.map(({ name, type, typmod }) => {
      const key = type.collation?.name;
      const hasClause = key !== undefined && key !== backend.catalog.type(type.oid).collation?.name;
      return clauses(
        quoteIdentifier(name),
        backend.names.printType(type, typmod),
        hasClause && `COLLATE ${printCollation(backend, key)}`,
      );
    });
    return `(${columns.join(", ")})`;
  }

  #sample({ method, percent, seed }: TableSample): string {
    const { names, catalog } = this.p.scope.backend;
    const extension = method === "system_rows" && catalog.extension("tsm_system_rows");
    const name = extension ? names.print({ ...extension, name: method }) : method;
    return clauses(
      `TABLESAMPLE ${name} (${this.p.node(percent)})`,
      seed && `REPEATABLE (${this.p.node(seed)})`,
    );
  }

  #source(item: FromItem): Printed {
    const { p } = this;
    const { table, columns } = this.#entry(item);
    const outputs = columns.map(({ name, expr }) => ({ name: name.replace(HIDDEN, ""), expr }));
    switch (item.kind) {
      case "join":
        return this.#join(item, []);
      case "subquery":
        return {
          outputs,
          text: clauses(item.lateral && "LATERAL", `(${p.statement(item.query)})`),
        };
      case "functions":
        return { outputs, text: this.#functions(item) };
      case "table":
        if (!table) return { outputs, text: quoteIdentifier(item.name.name) };
        return {
          text: clauses(
            item.name.only && "ONLY",
            p.backend.names.print(table, p.commonTables.has(table.name) || undefined),
          ),
          outputs: liveColumns(table).map((i) => ({
            name: table.columns[i]!.name,
            expr: columns.find(({ expr }) => (expr as Slot).origin![1] === i)?.expr,
          })),
        };
    }
  }

  #functions(item: Of<FromItem, "functions">): string {
    const { p } = this;
    const { calls, ordinality } = item;
    const texts = calls.map((node, i) => {
      if (node.kind === "call" && p.trace.calls.has(node)) {
        if (!needsRowsFrom(item) || !definesColumns(item, i)) return p.call(node);
        return `${p.call(node)} AS ${
          this.#definitions(p.trace.calls.get(node)!.site.result.fields!)
        }`;
      }
      const expr = p.trace.exprs.get(node);
      if (!expr) {
        const arrays = (node as Call).args.map((arg) => p.node(arg));
        return calls.length > 1
          ? arrays.map((array) => `unnest(${array})`).join(", ")
          : `UNNEST(${arrays.join(", ")})`;
      }
      return node.kind === "cast" || node.kind === "call"
        ? `CAST(${p.expr(expr)} AS ${p.backend.names.printCastTarget(expr.type, expr.typmod)})`
        : p.expr(expr);
    });
    const isLateral = this.#names.size > 1 &&
      calls.some((node) =>
        "args" in node &&
        node.args.some((arg) => freeSlots(p.trace.exprs.get(arg) ?? NULL).length > 0)
      );
    return clauses(
      isLateral && "LATERAL",
      needsRowsFrom(item) ? `ROWS FROM(${texts.join(", ")})` : texts[0],
      ordinality && "WITH ORDINALITY",
    );
  }

  #join(item: Of<FromItem, "join">, joined: string[]): Printed {
    const { p } = this;
    const merged = p.trace.merged.get(item)!;
    const using = merged.map(({ name }) => name);
    const left = this.#item(item.left, [...joined, ...using]);
    const right = this.#item(item.right, [...joined, ...using]);
    const condition = using[0]
      ? `USING (${identifiers(using)})`
      : item.on
      ? `ON ${p.enclose(p.node(item.on))}`
      : item.type !== "inner" && "ON TRUE";
    const type = item.type !== "inner" ? `${item.type.toUpperCase()} ` : condition ? "" : "CROSS ";
    const alias = item.usingAlias && claimName(p.relations, item.usingAlias);
    if (alias) {
      p.usingAliases.push({ written: item.usingAlias!, name: alias, first: merged[0]!.expr });
    }
    const isBare = p.pretty && item.right.kind === "join" && !item.right.alias;
    const text = left.text +
      p.clause(
        `     ${type}JOIN`,
        clauses(
          isBare ? `(${right.text})` : right.text,
          condition,
          alias && `AS ${quoteIdentifier(alias)}`,
        ),
      );
    return {
      text: item.alias ? `(${text})` : p.enclose(text),
      outputs: [
        ...merged,
        ...[...left.outputs, ...right.outputs].filter(({ name }) => !using.includes(name)),
      ],
    };
  }
}
