# Migrates, queries and dumps a schema with ActiveRecord, and prints what it sees.
require "active_record"

ActiveRecord::Base.establish_connection(ARGV[0])
ActiveRecord::Migration.verbose = false

class CreateBlog < ActiveRecord::Migration[6.1]
  def change
    enable_extension "pgcrypto"
    create_table :authors, id: :uuid, comment: "People" do |t|
      t.string :name, null: false, limit: 40, comment: "In full"
      t.inet :address
      t.index "lower((name)::text)", unique: true, name: "authors_by_name"
    end
    create_table :posts do |t|
      t.references :author, type: :uuid, foreign_key: { on_delete: :cascade }
      t.text :title, collation: "C"
      t.decimal :price, precision: 8, scale: 2, default: "1.5"
      t.jsonb :extra, default: {}
      t.string :tags, array: true, default: []
      t.daterange :shown
      t.interval :read_in
      t.integer :lock_version, default: 0
      t.timestamps default: -> { "CURRENT_TIMESTAMP" }
      t.index :extra, using: :gin, opclass: :jsonb_path_ops
      t.index %i[title price], order: { price: "DESC NULLS LAST" }, where: "price > 0"
      t.check_constraint "price >= 0", name: "price_is_positive"
    end
  end
end

class ReviseBlog < ActiveRecord::Migration[6.1]
  disable_ddl_transaction!

  def change
    add_column :posts, :draft, :boolean, default: false, null: false
    rename_column :posts, :title, :heading
    add_index :posts, :draft, algorithm: :concurrently
    change_column_default :posts, :price, from: "1.5", to: "2.5"
    rename_table :posts, :articles
  end
end

class Author < ActiveRecord::Base
  has_many :articles
end

class Article < ActiveRecord::Base
  attribute :read_in, :interval
  belongs_to :author
end

connection = ActiveRecord::Base.connection
migrations = [CreateBlog.new("CreateBlog", 1), ReviseBlog.new("ReviseBlog", 2)]
ActiveRecord::Migrator.new(:up, migrations, connection.schema_migration).migrate

ann = Author.create!(name: "Ann", address: "192.0.2.1")
ann.articles.create!(heading: "First", tags: %w[a b], extra: { "k" => 1 }, read_in: 90.minutes,
                     shown: Date.new(2024, 1, 1)..Date.new(2024, 1, 31))
Article.upsert_all([{ id: 1, heading: "Changed", author_id: ann.id }, { id: 2, heading: "Second", author_id: ann.id }])
connection.reset_pk_sequence!("articles")
Article.transaction do
  Article.lock.first.update!(price: 3)
  Article.transaction(requires_new: true) { Article.delete_all && raise(ActiveRecord::Rollback) }
end
begin
  Author.create!(name: "ANN")
rescue ActiveRecord::RecordNotUnique => e
  puts e.message
end
p ann.articles.create!(heading: "Third").id
p Article.order(:id).pluck(:heading, :price, :tags, :extra, :shown, :read_in, :lock_version)
p Author.joins(:articles).group(:name).sum(:price), Article.where("extra @> ?", { k: 1 }.to_json).count
p Author.includes(:articles).map { |author| [author.address, author.articles.size] }
connection.disable_referential_integrity { connection.truncate_tables("articles", "authors") }

ActiveRecord::SchemaDumper.dump(connection, $stdout)
ActiveRecord::Migrator.new(:down, migrations, connection.schema_migration).migrate
p connection.tables.sort
