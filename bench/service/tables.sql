DROP TABLE IF EXISTS users, posts, comments;

CREATE TABLE users (id serial PRIMARY KEY, name text NOT NULL, password text);
INSERT INTO users (name, password) SELECT 'User ' || id, 'hidden' FROM generate_series(1, 50) id;

CREATE TABLE posts (
  id serial PRIMARY KEY,
  author_id integer NOT NULL,
  title text NOT NULL,
  replies integer NOT NULL
);
INSERT INTO posts (author_id, title, replies)
  SELECT id % 50 + 1, 'Post ' || id, 3 FROM generate_series(1, 1000) id;

CREATE TABLE comments (id serial PRIMARY KEY, post_id integer NOT NULL, body text NOT NULL);
INSERT INTO comments (post_id, body)
  SELECT (id + 2) / 3, 'Comment ' || id FROM generate_series(1, 3000) id;
CREATE INDEX comments_of_post ON comments (post_id);

ANALYZE users, posts, comments;
