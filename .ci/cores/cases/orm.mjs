import {
  insertSchema,
  integer,
  table,
  text,
  timestamp,
  updateSchema,
} from "@groundwork/std/orm/models";

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  seen: timestamp(),
});
const check = (schema, value) => schema["~standard"].validate(value);

export const ORM_CASES = [
  {
    name: "a new row's validator reads a date",
    async run() {
      const { value } = await check(insertSchema(users), {
        name: "Ada",
        seen: "1970-01-01T00:00:01Z",
      });
      return [value.name, value.seen.getTime()];
    },
    is: ["Ada", 1_000],
  },
  {
    name: "an update's validator names a wrong column",
    run: async () => (await check(updateSchema(users), { name: 7 })).issues.map(({ path }) => path),
    is: [["name"]],
  },
];
