"""Django's admin, which accepts only the sites' names. Running this file creates the database and an account."""
from django.conf import settings
from django.core.wsgi import get_wsgi_application

settings.configure(
    ALLOWED_HOSTS=[".shop.localhost"],
    SECRET_KEY="a key for tests",
    ROOT_URLCONF=__name__,
    STATIC_URL="/static/",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.sqlite"}},
    INSTALLED_APPS=[f"django.contrib.{name}" for name in "admin auth contenttypes sessions messages staticfiles".split()],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.common.CommonMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[{
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": [
            "django.template.context_processors.request",
            "django.contrib.auth.context_processors.auth",
            "django.contrib.messages.context_processors.messages",
        ]},
    }],
)
application = get_wsgi_application()

from django.contrib import admin, auth
from django.contrib.staticfiles.views import serve
from django.core.management import call_command
from django.urls import path

urlpatterns = [path("admin/", admin.site.urls), path("static/<path:path>", serve, {"insecure": True})]

if __name__ == "__main__":
    call_command("migrate")
    auth.get_user_model().objects.create_superuser("ada", password="secret")
