import { SqlError } from "../sql_error.ts";

/** The names of the conditions that the engine raises, and of their classes (PostgreSQL 15, appendix A). */
const CODES = new Map(`feature_not_supported 0A000 case_not_found 20000 cardinality_violation 21000
  data_exception 22000 string_data_right_truncation 22001 numeric_value_out_of_range 22003
  null_value_not_allowed 22004 invalid_datetime_format 22007 datetime_field_overflow 22008
  division_by_zero 22012 invalid_regular_expression 2201B invalid_parameter_value 22023
  array_subscript_error 2202E invalid_text_representation 22P02 integrity_constraint_violation 23000
  restrict_violation 23001 not_null_violation 23502 foreign_key_violation 23503 unique_violation 23505
  check_violation 23514 exclusion_violation 23P01 invalid_transaction_state 25000
  read_only_sql_transaction 25006 invalid_authorization_specification 28000 invalid_password 28P01
  dependent_objects_still_exist 2BP01 invalid_schema_name 3F000 transaction_rollback 40000
  serialization_failure 40001 deadlock_detected 40P01 syntax_error_or_access_rule_violation 42000
  insufficient_privilege 42501 syntax_error 42601 duplicate_column 42701 ambiguous_column 42702
  undefined_column 42703 undefined_object 42704 duplicate_object 42710 duplicate_function 42723
  datatype_mismatch 42804 wrong_object_type 42809 invalid_foreign_key 42830 cannot_coerce 42846
  undefined_function 42883 undefined_table 42P01 duplicate_database 42P04 duplicate_schema 42P06
  duplicate_table 42P07 invalid_table_definition 42P16 out_of_memory 53200 program_limit_exceeded 54000
  object_not_in_prerequisite_state 55000 object_in_use 55006 lock_not_available 55P03
  query_canceled 57014 undefined_file 58P01 plpgsql_error P0000 raise_exception P0001
  no_data_found P0002 too_many_rows P0003 assert_failure P0004 internal_error XX000`.match(
  /\S+ \S+/g,
)!.map((pair) => pair.split(" ") as [string, string]));

/** The SQLSTATE for a condition's name or code. */
export function conditionCode(name: string): string {
  const code = /^[\dA-Z]{5}$/.test(name) ? name : CODES.get(name);
  if (!code) throw new SqlError("42704", `unrecognized exception condition "${name}"`);
  return code;
}

/** Whether a handler for a code, a class or "others" catches an error. */
export function catches(condition: string, { code }: SqlError): boolean {
  if (condition === "others") return code !== "57014" && code !== "P0004";
  return condition === code || condition === `${code.slice(0, 2)}000`;
}
