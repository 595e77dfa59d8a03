from django.db import migrations, models


class Migration(migrations.Migration):
    """Creates a table, and alters one that the first migration has created."""

    dependencies = [("notes", "0001_notes")]
    operations = [
        migrations.CreateModel("Topic", [("id", models.BigAutoField(primary_key=True))]),
        migrations.AddField("Note", "topic", models.ForeignKey("Topic", models.SET_NULL, null=True)),
    ]
