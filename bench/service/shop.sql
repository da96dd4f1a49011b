DROP TABLE IF EXISTS customers, products, orders, items, readings;

CREATE TABLE customers (id serial PRIMARY KEY, name text NOT NULL);
INSERT INTO customers (name) SELECT 'Customer ' || id FROM generate_series(1, 200) id;

CREATE TABLE products (id serial PRIMARY KEY, name text NOT NULL, stock integer NOT NULL);
INSERT INTO products (name, stock)
  SELECT 'Tea & cake ' || id, id % 7 FROM generate_series(1, 500) id;

CREATE TABLE orders (id serial PRIMARY KEY, customer_id integer NOT NULL, note text NOT NULL);
INSERT INTO orders (customer_id, note)
  SELECT id % 200 + 1, 'Order ' || id FROM generate_series(1, 1000) id;

CREATE TABLE items (
  id serial PRIMARY KEY,
  order_id integer NOT NULL,
  product_id integer NOT NULL,
  quantity integer NOT NULL
);
INSERT INTO items (order_id, product_id, quantity)
  SELECT (id + 2) / 3, id % 500 + 1, id % 5 + 1 FROM generate_series(1, 3000) id;
CREATE INDEX items_of_order ON items (order_id);

CREATE TABLE readings (
  id serial PRIMARY KEY,
  value double precision NOT NULL,
  taken_at timestamptz NOT NULL,
  details jsonb NOT NULL
);

ANALYZE customers, products, orders, items;
