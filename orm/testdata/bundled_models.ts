/** Validates a good and a bad form, as a page in a browser would. */
import { insertSchema, interval, numeric, table, text } from "../models/mod.ts";

const orders = table("orders", { name: text().notNull(), wait: interval(), price: numeric() });
const { validate } = insertSchema(orders)["~standard"];

for (const form of [{ name: "Ada", wait: "PT1H", price: "1.50" }, { name: 1 }]) {
  const result = validate(form);
  console.log(JSON.stringify("issues" in result ? result.issues?.map(({ path }) => path) : result));
}
