"""Writes the files of parquet_test.ts with DuckDB and pyarrow. Usage: python write.py [ROWS]"""
import sys

import duckdb
import pyarrow.parquet as pq

rows = int(sys.argv[1]) if len(sys.argv) > 1 else 48
query = f"""SELECT i::int AS id, i % 3 = 0 AS flag, (i % 7 - 3) * 3000000000000000001 AS big,
  (18446744073709551615 - i % 2)::ubigint AS huge, if(i = 5, 'NaN', i / 4)::double AS ratio,
  'café ' || nullif(i % 5, 0) AS label, (i * -1.25)::decimal(9, 2) AS price,
  (i % 3 - 1.5)::decimal(30, 20) AS wide, DATE '1969-12-20' + i::int AS born,
  TIMESTAMP '1969-12-31 23:59:58' + to_microseconds(i * 1000001) AS seen,
  CASE i % 3 WHEN 0 THEN [i % 4, NULL] WHEN 1 THEN [] END AS list,
  CASE WHEN i % 4 > 0 THEN {{'a': [[1], [], [i % 2, 2]], 'm': MAP {{'k': nullif(i % 2, 0)}}}} END AS nested
  FROM range({rows}) t(i)"""
duckdb.sql(f"COPY ({query}) TO 'duckdb_zstd.parquet' (COMPRESSION zstd, PARQUET_VERSION v2)")
duckdb.sql("""COPY (SELECT '00112233-4455-6677-8899-aabbccddeeff'::uuid AS a, TIME '01:02:03.5' AS b,
  INTERVAL '1 month 2 days 3 seconds' AS c, '{"x": 1}'::json AS d, 'ab'::blob AS e, 1.5::float AS f,
  TIMESTAMPTZ '2020-01-01 00:00:00+02' AS g, 4294967295::uinteger AS h, (-3)::tinyint AS i,
  TIMESTAMP_NS '2020-01-01 00:00:00.123456789' AS j) TO 'types.parquet' (COMPRESSION brotli)""")

table = pq.ParquetFile("duckdb_zstd.parquet").read()
pq.write_table(table, "arrow_snappy.parquet", compression="snappy", store_schema=False,
               row_group_size=rows // 3, write_page_checksum=True, use_deprecated_int96_timestamps=True)
pq.write_table(table, "arrow_gzip.parquet", compression="gzip", store_schema=False, use_dictionary=False,
               data_page_version="2.0", data_page_size=1, write_batch_size=rows // 2,
               column_encoding={"id": "DELTA_BINARY_PACKED", "big": "DELTA_BINARY_PACKED",
                                "label": "DELTA_BYTE_ARRAY", "ratio": "BYTE_STREAM_SPLIT"})
