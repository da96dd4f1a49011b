import type { StandardSchema } from "../../../_internal/standard_schema.ts";

/** The schema of a job whose input is a number. */
export const NUMBER: StandardSchema<number> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) =>
      typeof value === "number" ? { value } : { issues: [{ message: "must be a number" }] },
  },
};
