"""The env.py of an application. The test puts the printed setting in place of SETTING."""
import os

import sqlalchemy as sa
from alembic import context

model = sa.MetaData()
sa.Table("jobs", model, sa.Column("id", sa.Integer, primary_key=True), sa.Column("status", sa.Text),
         *[sa.Column(name, sa.Text) for name in os.environ["MORE_COLUMNS"].split()])
with sa.create_engine("postgresql+psycopg://").connect() as connection:
    context.configure(connection=connection, target_metadata=model, include_schemas=True,
                      # SETTING
                      )
    with context.begin_transaction():
        context.run_migrations()
