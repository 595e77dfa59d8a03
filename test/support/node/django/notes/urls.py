from django.db import connection
from django.http import HttpResponse
from django.urls import path

from .models import Note


def add_note(request):
    """Writes a row, and answers with the database user."""
    with connection.cursor() as cursor:
        cursor.execute("select session_user")
        [user] = cursor.fetchone()
    Note.objects.create(author=user)
    return HttpResponse(user)


def ready(request):
    Note.objects.exists()
    return HttpResponse()


urlpatterns = [path("", add_note), path("ready", ready)]
