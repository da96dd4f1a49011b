// @ts-nocheck: tests need no type annotations
/** Models whose definitions have a product or a quotient. The JSON beside it has their first migrations. */

const CENTS = (column) => column.scaled(100);
const FIXED = (column) => column.mapped({ read: Number, write: (n) => n.toFixed(2) }, { scale: 1 });
const UNCHANGED = (column) => column.scaled(1);

/** Makes a function that returns models with each kind of definition. */
function modelsOf(kind, withUnit, calculate) {
  return (orm) => {
    // SQLite can calculate with decimals only in a check.
    const isDecimal = kind === "numeric";
    const column = () => withUnit(isDecimal ? orm.numeric(12, 2) : orm[kind]());
    const source = orm.table("items", { x: column(), qty: orm.integer() });
    const isLarge = (t) => orm.gt(calculate(orm, t), 3);

    const columns = {
      x: column(),
      qty: orm.integer(),
      ...!isDecimal && { generated: column().generatedAs(calculate(orm, source)) },
    };
    return [orm.table("items", columns, (t) => ({
      checks: { enough: isLarge(t) },
      indexes: isDecimal ? [] : [{ name: "large", columns: [t.qty], where: isLarge(t) }],
    }))];
  };
}

export const MODELS_WITH_FACTORS = {
  decimalProduct: modelsOf("numeric", FIXED, ({ multiply }, t) => multiply(t.x, 2)),
  decimalQuotient: modelsOf("numeric", FIXED, ({ divide }, t) => divide(t.x, 1.5)),
  realQuotient: modelsOf("real", UNCHANGED, ({ divide }, t) => divide(t.x, 2)),
  realBoth: modelsOf("real", UNCHANGED, ({ divide, multiply }, t) => divide(multiply(t.x, 3), 2)),
  twoColumns: modelsOf("integer", CENTS, ({ multiply }, t) => multiply(t.qty, t.x)),
  bigint: modelsOf("bigint", UNCHANGED, ({ multiply }, t) => multiply(multiply(t.qty, t.x), 2)),
  cents: modelsOf("integer", CENTS, ({ multiply }, t) => multiply(t.x, 2)),
};
