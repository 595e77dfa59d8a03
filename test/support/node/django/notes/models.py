from django.db import models


class Note(models.Model):
    """Has the fields of the first migration, so the application runs before and after the second."""

    author = models.TextField()
